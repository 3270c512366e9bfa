; The proof that each step of `../raft.smt2` preserves the invariant and satisfies the theorem.
;
; Each goal follows from the rules, the step, and the facts after `from`. An invariant is assumed
; before the step, and also after it once it has been proved.

(define-fun current () Log (leader-log now (term after)))

(set-info :prove (voters from))
(set-info :prove (proposals from))

; What the rules for membership say about the log.
(define-fun lemma.majority () Bool
  (forall ((q Servers)) (! (= (is-majority q) (is-quorum configuration q)) :pattern ((is-majority q)))))
(set-info :prove (majority from voters))
(set-info :given (majority))

(define-fun lemma.safe-change () Bool
  (forall ((k Index))
    (! (=> (and (creates (term after) k) (<= k (last (log after))) (is-change (log after) k))
           (and (was leader) (is-near configuration (command-at (log after) k))
                (is-latest (log after) (changed-at before) (- k 1))
                (<= (changed-at before) (commit before)) (has (log before) (commit before) (term after))))
       :pattern ((command-at (log after) k)))))
(set-info :prove (safe-change from voters proposals))
(set-info :given (safe-change))

(set-info :prove (ballots from candidates))
(set-info :prove (candidates from ballots sorted-logs))

; The commit that the configuration at entry k of a log followed.
(define-fun footing ((w World) (l Log) (k Index)) Index (ite (< 0 k) (base w (term-at l k) k) 0))
(define-fun is-founded ((w World) (l Log) (k Index)) Bool
  (let ((t (term-at l k)))
    (=> (< 0 k) (and (elected w t) (same-in l (leader-log w t) 0 k) (follows-commit w l t k)))))
(define-fun share ((x Log) (y Log) (i Index) (n Index)) Bool (and (<= 0 i n) (same-in x y 0 i)))

; If each of two logs has the commit that the other's configuration followed, the two configurations
; are equal or successive, so their majorities intersect. First, for two winners of one term:
(define-fun has-rival () Bool (and (wins (term after)) (elected now (term after))))
(define-fun rival-under () Index (elected-under now (term after)))
(define-fun lemma.rival-changes () Bool
  (and (=> has-rival (is-founded now current rival-under))
       (=> has-rival (is-founded now (log before) (changed-at before)))
       (=> has-rival (can-win now self (changed-at before) (electors next (term after))))))
(set-info :prove (rival-changes from candidates ballots elections log-matching changes))
(define-fun lemma.rival-logs () Bool
  (and (=> has-rival (share current (log before) (footing now current rival-under) (last (log before))))
       (=> has-rival
           (share current (log before) (footing now (log before) (changed-at before)) (inherited now (term after))))))
(set-info :prove (rival-logs from rival-changes completeness elections log-matching sorted-logs))
(define-fun lemma.rival-majorities () Bool
  (=> has-rival (are-close (command-at current rival-under) configuration)))
(set-info :prove (rival-majorities from rival-changes rival-logs elections sorted-logs))

; A term has one leader, whose log only grows.
(define-fun lemma.one-leader () Bool
  (and (=> (and (= (role after) leader) (elected now (term after))) (was leader))
       (=> (was leader) (and (elected now (term after)) (= current (log before))))))
(set-info :prove (one-leader from rival-majorities elections ballots candidates leaders))
(set-info :prove (leaders from one-leader ballots candidates))
(define-fun lemma.growth () Bool
  (and (forall ((t Int)) (=> (elected now t) (is-prefix (leader-log now t) (leader-log next t))))
       (forall ((t Int)) (<= (top now t) (top next t)))
       (=> (was leader) (<= (top now (source now self)) (top next (source next self))))))
(set-info :prove (growth from one-leader commits majorities later-leaders sorted-logs))

; An append comes from the log of the current leader, which has all that the receiver has committed.
(define-fun lemma.old-log () Bool
  (=> (received append)
      (and (elected now (term after))
           (<= 0 (commit before) (last (log before))) (<= (commit before) (last current))
           (<= 0 (previous input) (last (entries input)) (last current))
           (same-in (entries input) current (previous input) (last (entries input)))
           (same-in (log before) current 0 (commit before)))))
(set-info :prove (old-log from appends commits majorities later-leaders sorted-logs))

; So a match of one entry is a match of all before it, and a changed log is a prefix of the leader's.
(define-fun lemma.match () Bool
  (forall ((i Index))
    (=> (and (received append) (<= (previous input) i (last (entries input))) (matches before i))
        (same-in (log before) current 0 i))))
(set-info :prove (match from old-log log-matching sorted-logs))
(define-fun lemma.new-log () Bool
  (=> takes-entries
      (and (elected now (term after)) (is-prefix (log after) current)
           (<= 0 (commit before)) (< (commit before) (last (log after)))
           (not (has (log before) (last (log after)) (term-at current (last (log after))))))))
(set-info :prove (new-log from old-log match))
(define-fun lemma.agreement () Bool
  (=> (and (received append) (distinct (role after) leader))
      (and (elected now (term after)) (<= 0 agreed (last current)) (<= agreed (last (log after)))
           (same-in (log after) current 0 agreed))))
(set-info :prove (agreement from old-log match new-log))

(set-info :prove (sorted-logs from candidates new-log))
(set-info :prove (log-matching from one-leader growth new-log))
(set-info :prove (acks from one-leader growth old-log agreement))

(set-info :prove (elections from one-leader growth candidates sorted-logs))

; A step adds to a leader's log only entries of its term.
(define-fun lemma.inheritance () Bool
  (forall ((u Int) (i Index))
    (! (=> (and (elected now u) (< 0 i) (<= i (last (leader-log next u))))
           (ite (<= i (last (leader-log now u)))
                (same-at (leader-log now u) (leader-log next u) i)
                (= (term-at (leader-log next u) i) u)))
       :pattern ((term-at (leader-log next u) i)) :pattern ((term-at (leader-log now u) i)))))
(set-info :prove (inheritance from one-leader))
(set-info :prove (drops from one-leader growth inheritance))

; Only the server that takes the step vouches for more entries, and only in its own term.
(define-fun lemma.vouches () Bool
  (forall ((t Int) (i Index) (v Server))
    (! (=> (and (is-created next t i) (<= i (acked next v t)))
           (or (and (is-created now t i) (<= i (acked now v t)))
               (and (= v self) (= t (term after)) (has (log after) i t))))
       :pattern ((dropped next t i) (acked next v t)))))
(set-info :prove (vouches from one-leader growth agreement acks))

; A log that is at least as up to date as one with such an entry has that entry too.
(define-fun lemma.better-log () Bool
  (forall ((t Int) (i Index))
    (! (let ((mine (log before)) (other (log-of now (from input))))
         (=> (and (is-created now t i) (not (is-dropped now t i (term (server now (from input))))) (has mine i t)
                  (or (< (last-term mine) (last-term other))
                      (and (= (last-term mine) (last-term other)) (<= (last mine) (last other)))))
             (has other i t)))
       :pattern ((dropped now t i)))))
(set-info :prove (better-log from leaders sorted-logs log-matching drops))

(define-fun lemma.kept () Bool
  (forall ((t Int) (i Index))
    (! (=> (vouches now self t i (term after)) (has (log after) i t)) :pattern ((dropped now t i)))))
(set-info :prove (kept from new-log leaders acks retention drops log-matching))

(set-info :prove (retention from vouches kept))
(set-info :prove (informed-candidates from vouches kept better-log ballots candidates retention))
(define-fun lemma.electors () Bool
  (forall ((v Server))
    (! (=> (and (wins (term after)) (member v (electors next (term after)))) (ballot now v (term after) self))
       :pattern ((member v (electors next (term after)))))))
(set-info :prove (electors from candidates ballots))
(set-info :prove (informed-leaders from vouches electors one-leader growth ballots leaders drops informed-candidates))

; A leader that has committed an entry of its own term did so by counting.
(define-fun lemma.own-commit () Bool
  (=> (was leader)
      (and (<= 0 (top now (term after)) (commit before))
           (=> (has (log before) (commit before) (term after))
               (and (< 0 (commit before)) (tallied now (term after) (commit before)))))))
(set-info :prove (own-commit from leaders commits majorities sorted-logs))
(set-info :prove (changes from one-leader growth own-commit sorted-logs elections))
(set-info :prove (tallies from one-leader growth own-commit leaders acks changes sorted-logs))
(set-info :prove (majorities from one-leader growth old-log leaders acks commits))

; Leader Completeness is proved by induction over terms and indexes. Suppose that it fails after the
; step. Choose the failure with the first term, a leader before a candidate, and the first commit
; which that contender lacks. Such a choice exists, because these numbers are positive.
(declare-const fails Bool)
(declare-const is-elected Bool)                 ; the contender is a leader,
(declare-const contender Server)                ; or this candidate,
(declare-const contender-under Index)           ; which can win under this configuration
(declare-const contender-votes Servers)         ; with these votes
(declare-const its-term Int)
(declare-const missed-term Int)                 ; the commit that it lacks
(declare-const missed Index)
(define-fun its-log () Log (ite is-elected (leader-log next its-term) (log-of next contender)))
(set-info :choice (first-failure |a nonempty set of positive integers has a least element|))
(define-fun first-failure () Bool
  (ite fails
       (and (ite is-elected
                 (elected next its-term)
                 (and (can-win next contender contender-under contender-votes)
                      (= its-term (term (server next contender)))))
            (precedes next missed-term missed its-term) (not (has its-log missed missed-term))
            (forall ((t Int) (i Index) (u Int))
              (! (=> (and (elected next u) (precedes next t i u) (ite is-elected (< u its-term) (<= u its-term)))
                     (has (leader-log next u) i t))
                 :pattern ((tallied next t i) (elected next u))))
            (forall ((t Int) (i Index))
              (! (=> (and (precedes next t i its-term) (or (< t missed-term) (and (= t missed-term) (< i missed))))
                     (has its-log i t))
                 :pattern ((tallied next t i)))))
       (invariant.completeness next)))

; The contender's election and the missed commit are a second such pair of logs.
(define-fun its-under () Index (ite is-elected (elected-under next its-term) contender-under))
(define-fun its-length () Index (ite is-elected (inherited next its-term) (last its-log)))
(define-fun its-votes () Servers (ite is-elected (electors next its-term) contender-votes))
(define-fun missed-log () Log (leader-log next missed-term))
(define-fun missed-under () Index (tallied-under next missed-term missed))
(define-fun lemma.contender () Bool
  (and (=> fails (and (is-older its-log its-length its-term) (is-latest its-log its-under its-length)
                      (is-quorum (command-at its-log its-under) its-votes)))
       (=> fails (and (is-sorted its-log its-term) (is-sorted missed-log missed-term)))
       (=> fails (and (follows-leaders next its-log) (follows-leaders next missed-log)))
       (=> fails (and (tallied next missed-term missed) (not (has its-log missed missed-term))
                      (is-created next missed-term missed) (<= missed-under (last missed-log))
                      (is-latest missed-log missed-under (larger missed-under missed))
                      (is-quorum (command-at missed-log missed-under) (ackers next missed-term missed))
                      (=> (= (term-at missed-log missed-under) missed-term)
                          (< (base next missed-term missed-under) missed))))))
(set-info :prove (contender from first-failure elections sorted-logs log-matching tallies))
(define-fun lemma.contender-changes () Bool
  (and (=> fails (is-founded next its-log its-under)) (=> fails (is-founded next missed-log missed-under))))
(set-info :prove (contender-changes from contender changes))

; The contender's configuration is older than the commit that it lacks.
(define-fun its-change-term () Int (term-at its-log its-under))
(define-fun lemma.contender-age () Bool
  (and (=> fails (< its-change-term its-term))
       (=> (and fails (< 0 its-under) (< missed-term its-change-term))
           (has (leader-log next its-change-term) missed missed-term))
       (=> (and fails (< 0 its-under) (< its-change-term missed-term))
           (has missed-log (footing next its-log its-under) its-change-term))))
(set-info :prove (contender-age from first-failure contender contender-changes leaders tallies))
(define-fun lemma.contender-order () Bool
  (=> (and fails (< 0 its-under))
      (or (< its-change-term missed-term) (and (= its-change-term missed-term) (< its-under missed)))))
(set-info :prove (contender-order from contender contender-changes contender-age sorted-logs))
(define-fun lemma.contender-logs () Bool
  (and (=> fails (share its-log missed-log (footing next missed-log missed-under) its-length))
       (=> fails (share its-log missed-log (footing next its-log its-under) missed))))
(set-info :prove (contender-logs from first-failure contender contender-changes contender-age contender-order leaders))
(define-fun lemma.contender-majorities () Bool
  (=> fails (are-close (command-at its-log its-under) (command-at missed-log missed-under))))
(set-info :prove (contender-majorities from contender contender-changes contender-logs))

; So a server has both acknowledged the commit and voted for the contender, which must have it.
(define-fun lemma.no-failure () Bool
  (and (=> fails (not (is-dropped next missed-term missed (ite is-elected (- its-term 1) its-term))))
       (=> fails (let ((v (common its-votes (ackers next missed-term missed))))
                   (and (member v its-votes) (<= missed (acked next v missed-term)))))))
(set-info :prove (no-failure from first-failure contender contender-majorities drops tallies))
(set-info :prove (completeness from first-failure contender no-failure informed-candidates informed-leaders))
(set-info :prove (later-leaders from majorities completeness leaders log-matching))

; The server's committed entries are among those that the leader of one term has committed.
(define-fun lemma.committed () Bool
  (let ((t (source next self)))
    (and (<= t (term after)) (<= 0 (commit after) (last (log after))) (<= (commit after) (top next t))
         (=> (< 0 (commit after)) (same-in (log after) (leader-log next t) 0 (commit after))))))
(set-info :prove (committed from one-leader growth old-log new-log agreement appends commits majorities later-leaders))

(set-info :prove (commits from committed one-leader growth leaders majorities))
(set-info :prove (appends from committed one-leader growth leaders))
(set-info :prove (decisions from committed growth majorities later-leaders))

; A server applies only entries of the committed log, and the step that extends that log applies the new ones.
(define-fun lemma.applied () Bool
  (and (forall ((i Index)) (=> (applies i) (and (< 0 i) (= (outcome (log after) i) (decision next i)))))
       (=> (< (decided now) (commit after)) (and (was leader) (<= (commit before) (decided now))))))
(set-info :prove (applied from committed appends commits decisions))
(set-info :prove (history from applied decisions))
(set-info :prove (theorem from history))
