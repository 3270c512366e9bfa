; Tests of the proof in `../raft.smt2`. `../prove.py` explains the annotations.

; A lock table for the executions: every entry grants the lock, and its command decides the rest.
(set-info :instance (define-sort Outcome () Int))
(set-info :instance (define-fun outcome ((l Log) (i Index)) Outcome (command-at l i)))
(set-info :instance (define-fun is-grant ((o Outcome)) Bool true))

; Reads, sessions and snapshots take no part.
(set-info :instance (define-fun awaits ((s State) (c Client)) Int 0))
(set-info :instance (define-fun answers ((s State) (c Client)) Bool false))
(set-info :instance (define-fun has-read-index ((s State) (c Client)) Bool false))
(set-info :instance (define-fun result ((s State) (c Command)) Int 0))
(set-info :instance (define-fun opens ((s State) (i Index)) Bool false))
(set-info :instance (define-fun snapshot ((s State)) Index 0))
; There are three servers. Command 1 removes s1 from the configuration.
(set-info :instance (declare-datatype Server ((no-server) (s1) (s2) (s3))))
(set-info :instance (define-fun nobody () Server no-server))
(set-info :instance (declare-datatype Servers ((s1-s2) (s2-s3))))
(set-info :members (Server s1 s2 s3 no-server))
(set-info :members (Servers s1-s2 s2-s3))
(set-info :instance (define-fun member ((v Server) (q Servers)) Bool (or (= v s2) (= v (ite (= q s1-s2) s1 s3)))))
(set-info :instance (define-fun is-configuration ((c Int)) Bool (= c 1)))
(set-info :instance (define-fun is-quorum ((c Int) (q Servers)) Bool (or (distinct c 1) (= q s2-s3))))
(set-info :instance (define-fun is-near ((c Int) (d Int)) Bool true))
(set-info :per-step (is-majority))
(set-info :instance (define-fun common ((p Servers) (q Servers)) Server s2))

; This execution is possible: s1 is elected and grants the lock, crashes, and s2 does the same.
(declare-fun first () Request)
(declare-fun second () Request)
(declare-fun message (Int) Message)
(define-fun does ((n Server) (k Kind) (i Int) (t Int)) Bool
  (and (= self n) (not crashes) (= (term after) t) (sent (message i) k)))
(define-fun handles ((i Int)) Bool (= input (message i)))
(set-info :execution (|a second grant after a crash|
  (does s1 request-vote 1 1)
  (and (handles 1) (does s2 vote 2 1))
  (and (handles 2) (does s1 append 3 1) (= (last (log after)) 1))
  (and (handles 3) (does s2 ack 4 1))
  (and (handles 4) (= self s1) (issues first 1) crashes)
  (does s2 request-vote 5 2)
  (and (handles 5) (does s1 vote 6 2))
  (and (handles 6) (does s2 append 7 2) (= (last (log after)) 2))
  (and (handles 7) (does s1 ack 8 2))
  (and (handles 8) (= self s2) (issues second 2) (distinct first second))))

; So is this one: s2 commits an entry with s1, removes s1, and commits that change with s3.
(set-info :execution (|a grant after a membership change|
  (does s2 request-vote 1 1)
  (and (handles 1) (does s1 vote 2 1))
  (and (handles 2) (does s2 append 3 1) (= (last (log after)) 1))
  (and (handles 3) (does s1 ack 4 1))
  (and (handles 4) (= self s2) (not crashes) (issues first 1))
  (and (does s2 append 5 1) (= (last (log after)) 2) (is-change (log after) 2))
  (and (handles 5) (does s3 ack 6 1))
  (and (handles 6) (= self s2) (issues second 2) (distinct first second))))

; Without the election restriction, s3 is elected without the first grant, and repeats its token.
(set-info :counterexample (|a vote goes only to a candidate whose log is at least as up to date|
  (does s1 request-vote 1 1)
  (and (handles 1) (does s2 vote 2 1))
  (and (handles 2) (does s1 append 3 1) (= (last (log after)) 1))
  (and (handles 3) (does s2 ack 4 1))
  (and (handles 4) (= self s1) (issues first 1))
  (and (does s3 request-vote 5 2) (= (kind input) none))
  (and (handles 5) (does s2 vote 6 2))
  (and (handles 6) (does s3 append 7 2) (= (last (log after)) 1))
  (and (handles 7) (does s2 ack 8 2))
  (and (handles 8) (= self s3) (issues second 1))))

(set-info :weakening (|a message of an earlier term counts|
  (= (term-of input) (term after)) (<= (term-of input) (term after))))
(set-info :weakening (|a shorter log may win a vote|
  (<= (last (log after)) (last (entries input))) true))
(set-info :weakening (|a leader may commit an older entry by counting|
  (has (log before) (commit after) (term before)) (<= (commit after) (last (log before)))))

(set-info :weakening (|a leader may change membership before a commit in its term|
  (has (log after) (commit after) (term after)) true))
(set-info :weakening (|a leader may change membership before the last change is committed|
  (<= (changed-at after) (commit after)) true))
(set-info :weakening (|a leader may change membership by several servers|
  (= v w) true))

; With this weakening, the logs still agree, but the leader issues the same token twice.
(set-info :weakening (|a token may be any committed index|
  (=> (grants after i) (and (< (commit before) i) (<= i (commit after))))
  (=> (grants after i) (or (< (commit before) i (+ (commit after) 1)) (<= 1 i (commit after))))))
(set-info :counterexample (|a token may be any committed index|
  (does s1 request-vote 1 1)
  (and (handles 1) (does s2 vote 2 1))
  (and (handles 2) (does s1 append 3 1) (= (last (log after)) 2))
  (and (handles 3) (does s2 ack 4 1))
  (and (handles 4) (= self s1) (not crashes) (= (commit after) 1) (issues first 1))
  (and (handles 4) (= self s1) (= (commit after) 2) (issues second 1))))

; In the proof, a log keeps all its entries, and there are no reads or sessions.
(set-info :unneeded (
  |a snapshot replaces only committed entries|
  |a read waits for a broadcast that is sent after it arrives|
  |a read is answered only after a majority has answered its broadcast|
  |a leader reads only after a commit in its own term|
  |a command that is in the log twice keeps its first answer|
  |a session's id is the index of the newly committed entry that opens it|))

; The generated weakenings with which the proof still succeeds. A change is listed once for each
; place in the rule where it is tolerated.

; A step to a later term is allowed anyway, and `keeps-log` bounds the length twice.
(set-info :tolerated (|a candidate begins a new term, votes for itself, and keeps its log|
  ((= (term before) (term after)) true)
  ((= (term before) (term after)) (<= (term before) (term after)))
  ((= (term before) (term after)) (>= (term before) (term after)))
  ((= (last (log after)) (last (log before))) (<= (last (log after)) (last (log before))))
  ((<= (last k) (last l)) true)
  ((<= (last k) (last l)) (<= (last k) (+ (last l) 1)))))

; Only a candidate can use the votes.
(set-info :tolerated (|a request for a vote describes the candidate's log|
  ((= (role after) candidate) true)))

; A vote counts only in the voter's own term, and the rules for entries already protect the log.
(set-info :tolerated (|a vote answers a request, and is recorded|
  ((= (term-of input) (term after)) (>= (term-of input) (term after)))
  ((= (last (log after)) (last (log before))) (<= (last (log after)) (last (log before))))
  ((is-prefix (log before) (log after)) true)
  ((<= (last k) (last l)) true)
  ((<= (last k) (last l)) (<= (last k) (+ (last l) 1)))
  ((same-in k l 0 (last k)) true)
  ((<= low i) (< low i))
  ((<= i high) (< i high))
  ((= (term-at k i) (term-at l i)) true)
  ((= (term-at k i) (term-at l i)) (<= (term-at k i) (term-at l i)))
  ((= (term-at k i) (term-at l i)) (>= (term-at k i) (term-at l i)))
  ((= (command-at k i) (command-at l i)) true)
  ((= (command-at k i) (command-at l i)) (<= (command-at k i) (command-at l i)))
  ((= (command-at k i) (command-at l i)) (>= (command-at k i) (command-at l i)))))

; The other case of the rule allows a later term.
(set-info :tolerated (|a vote goes only to a candidate whose log is at least as up to date|
  ((= (last-term (log after)) (last-term (entries input))) (<= (last-term (log after)) (last-term (entries input))))))

; The rule for candidates implies the role, and no vote is for a later term than its candidate's.
(set-info :tolerated (|a candidate counts only the votes of its own term|
  ((= (role before) r) true)
  ((= (term before) (term after)) (>= (term before) (term after)))
  ((= (term-of input) (term after)) (>= (term-of input) (term after)))))

; A term never decreases, and the rule requires `(was candidate)` itself and in `has-vote-of`.
(set-info :tolerated (|a leader is elected by a majority of the votes of its own term|
  ((= (term before) (term after)) (>= (term before) (term after)))
  ((= (term before) (term after)) (>= (term before) (term after)))
  ((= (term before) (term after)) (>= (term before) (term after)))
  ((was candidate) true)
  ((= (role before) r) true)
  ((= (term before) (term after)) true)
  ((= (term before) (term after)) (<= (term before) (term after)))))

; `keeps-log` bounds the length twice.
(set-info :tolerated (|a follower takes its leader's entries only if the entry before them matches|
  ((= (last (log after)) (last (log before))) (<= (last (log after)) (last (log before))))
  ((<= (last k) (last l)) true)
  ((<= (last k) (last l)) (<= (last k) (+ (last l) 1)))))

; These exempt only steps that do not shorten the log, or that the comparison of terms covers.
(set-info :tolerated (|entries that a follower already has do not shorten its log|
  ((= (last (log after)) (last (log before))) true)
  ((= (last (log after)) (last (log before))) (<= (last (log after)) (last (log before))))
  ((= (last (log after)) (last (log before))) (>= (last (log after)) (last (log before))))
  ((is-prefix (log before) (log after)) true)
  ((<= (last k) (last l)) true)
  ((<= (last k) (last l)) (<= (last k) (+ (last l) 1)))
  ((same-in k l 0 (last k)) true)
  ((<= low i) (< low i))
  ((<= i high) (< i high))
  ((= (term-at k i) (term-at l i)) true)
  ((= (term-at k i) (term-at l i)) (<= (term-at k i) (term-at l i)))
  ((= (term-at k i) (term-at l i)) (>= (term-at k i) (term-at l i)))
  ((= (command-at k i) (command-at l i)) true)
  ((= (command-at k i) (command-at l i)) (<= (command-at k i) (command-at l i)))
  ((= (command-at k i) (command-at l i)) (>= (command-at k i) (command-at l i)))
  ((<= i (commit before)) false)
  ((<= i (commit before)) (< i (commit before)))
  ((<= i (last l)) (< i (last l)))))

; A leader cannot become the leader of another term in one step.
(set-info :tolerated (|a leader counts only what a follower has acknowledged in this term|
  ((= (term before) (term after)) true)
  ((= (term before) (term after)) (<= (term before) (term after)))
  ((= (term before) (term after)) (>= (term before) (term after)))))

; The rule's premise already has `(was leader)`.
(set-info :tolerated (|a leader commits only an entry that a majority has|
  ((was leader) true)
  ((= (role before) r) true)
  ((= (term before) (term after)) true)
  ((= (term before) (term after)) (<= (term before) (term after)))
  ((= (term before) (term after)) (>= (term before) (term after)))))

; A term never decreases.
(set-info :tolerated (|a follower commits only what its leader has committed and matched|
  ((= (term before) (term after)) (>= (term before) (term after)))))

; A leader cannot become the leader of another term in one step.
(set-info :tolerated (|a leader appends only the one configuration that it has proposed|
  ((= (term before) (term after)) true)
  ((= (term before) (term after)) (<= (term before) (term after)))
  ((= (term before) (term after)) (>= (term before) (term after)))))
