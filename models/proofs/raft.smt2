; Raft issues increasing tokens, for any number of servers, terms, entries and messages.
; Membership is fixed. The rules of a step are in `protocols/locks/consensus/raft/spec.smt2`.

;;; The system

; What the lock table does to one lock when it applies an entry of a log. Nothing here says which
; token it issues: that must follow from the rules.
(declare-sort Request 0)
(declare-sort Outcome 0)
(declare-fun outcome (Log Index) Outcome)
(declare-fun is-grant (Outcome) Bool)           ; it grants the lock,
(declare-fun grantee (Outcome) Request)         ; to this request,
(declare-fun token (Outcome) Int)               ; with this token

(declare-sort World 0)
(declare-fun server (World Server) State)
(declare-fun network (World Message) Bool)      ; never shrinks: any message may be lost, late or repeated

; History variables. They record what has happened, and no rule reads them.
(declare-fun decided (World) Index)             ; the one committed log, which only grows: its length,
(declare-fun decision (World Index) Outcome)    ; and the outcomes of its entries
(declare-fun ballot (World Server Int Server) Bool)  ; a server has voted in a term for a candidate
(declare-fun elected (World Int) Bool)          ; a term has had a leader,
(declare-fun winner (World Int) Server)         ; which was this server,
(declare-fun electors (World Int) Servers)       ; by these votes,
(declare-fun leader-log (World Int) Log)        ; with this log when it last led
(declare-fun acked (World Server Int) Index)    ; how much of that log a server had in that term
(declare-fun top (World Int) Index)             ; the last entry that the leader committed by counting
(declare-fun ackers (World Int) Servers)         ; these servers
(declare-fun source (World Server) Int)         ; the term whose `top` covers a server's commit index
(declare-fun relayed (World Int) Int)           ; the same for the leader of a term
(declare-fun frontier (World) Int)              ; the same for `decided`

(declare-const now World)
(declare-const next World)
(declare-const crashes Bool)                    ; the server crashes at the end of the step,
(declare-const survivor State)                  ; and restarts with the persistent part of this state

(define-fun initial () Bool
  (and (= (decided now) 0) (= (frontier now) 0)
       (forall ((n Server))
         (let ((s (server now n)))
           (and (= (term s) 0) (= (voted-for s) nobody) (= (role s) follower) (= (commit s) 0)
                (= (last (log s)) 0) (= (term-at (log s) 0) 0) (= (command-at (log s) 0) 0)
                (= (source now n) 0))))
       (forall ((m Message)) (not (network now m)))
       (forall ((t Int)) (and (not (elected now t)) (= (top now t) 0)))
       (forall ((v Server) (t Int) (c Server)) (not (ballot now v t c)))
       (forall ((v Server) (t Int)) (= (acked now v t) 0))))

(define-fun restarted ((s State)) Bool
  (and (or (= survivor after) (and (not synced) (= survivor before)))
       (= (term s) (term survivor)) (= (voted-for s) (voted-for survivor)) (= (log s) (log survivor))
       (= (role s) follower) (<= 0 (commit s) (commit survivor))))

(define-fun leads ((t Int)) Bool (and (= (role after) leader) (= t (term after))))
(define-fun wins ((t Int)) Bool (and (leads t) (not (was leader))))
(define-fun counts ((t Int)) Bool (and commits (was leader) (= t (term after))))
(define-fun larger ((i Int) (j Int)) Int (ite (< i j) j i))
(define-fun agreed () Index                     ; how much of its leader's log the server knows that it has
  (ite (= (role after) leader) (last (log after))
  (ite (not (received append)) 0
  (ite (matches after (last (entries input))) (larger (commit before) (last (entries input))) (commit before)))))

(define-fun step () Bool
  (and (distinct self nobody) (= before (server now self))
       (or (= (kind input) none) (and (network now input) (= (to input) self)))
       (forall ((m Message)) (=> (sends after m) (= (from m) self)))
       (forall ((m Message)) (= (network next m) (or (network now m) (sends after m))))
       (ite crashes (restarted (server next self)) (= (server next self) after))
       (forall ((n Server))
         (=> (distinct n self) (and (= (server next n) (server now n)) (= (source next n) (source now n)))))

       (= (decided next) (larger (decided now) (commit after)))
       (= (frontier next) (ite (< (decided now) (commit after)) (source next self) (frontier now)))
       (forall ((i Index))
         (= (decision next i) (ite (<= i (decided now)) (decision now i) (outcome (log after) i))))
       (forall ((v Server) (t Int) (c Server))
         (= (ballot next v t c)
            (or (ballot now v t c)
                (and (= v self) (= t (term after))
                     (or (and (= c self) (= (role after) candidate))
                         (and (= c (from input)) (exists ((m Message)) (sent m vote))))))))
       (forall ((v Server) (t Int))
         (= (acked next v t) (ite (and (= v self) (= t (term after))) (larger (acked now v t) agreed) (acked now v t))))
       (= (source next self)
          (ite commits (ite (was leader) (term after) (relayed now (term after))) (source now self)))
       (forall ((t Int))
         (and (= (elected next t) (or (elected now t) (leads t)))
              (= (winner next t) (ite (leads t) self (winner now t)))
              (= (leader-log next t) (ite (leads t) (log after) (leader-log now t)))
              (= (relayed next t) (ite (leads t) (source next self) (relayed now t)))
              (= (top next t) (ite (counts t) (commit after) (top now t)))
              (or (wins t) (= (electors next t) (electors now t)))
              (or (counts t) (= (ackers next t) (ackers now t)))))
       (forall ((q Servers))
         (! (and (=> (and (wins (term after)) (elects q)) (elects (electors next (term after))))
                 (=> (and (counts (term after)) (confirms q)) (confirms (ackers next (term after)))))
            :pattern ((is-majority q))))))

;;; Grants

; Every server that applies an entry issues its grant, and does so again after a restart. The
; history records all of these, so the theorem fails if two servers disagree about an entry.
(declare-const installs Bool)                   ; the step installs a snapshot, and applies no entry
(define-fun applies ((i Index)) Bool (and (not installs) (< (commit before) i) (<= i (commit after))))
(define-fun grants-at ((i Index)) Bool (and (applies i) (is-grant (outcome (log after) i))))
(define-fun token-at ((i Index)) Int (token (outcome (log after) i)))
(define-fun issues ((r Request) (t Int)) Bool
  (exists ((i Index)) (and (grants-at i) (= (grantee (outcome (log after) i)) r) (= (token-at i) t))))
(set-info :include (history.smt2))

;;; Assumptions

(declare-fun common (Servers Servers) Server)
(assert (! (forall ((p Servers) (q Servers))
             (! (=> (and (is-majority p) (is-majority q)) (and (member (common p q) p) (member (common p q) q)))
                :pattern ((is-majority p) (is-majority q))))
  :named |any two majorities have a server in common|))

(assert (! (forall ((k Log) (l Log) (i Index))
             (! (=> (and (< 0 i) (same-in k l 0 i)) (= (outcome k i) (outcome l i)))
                :pattern ((outcome k i) (outcome l i))))
  :named |the lock table is a function of the log|))

(assert (! (=> (was leader) (not installs))
  :named |a leader applies an entry in the step that commits it|))

(assert (! (forall ((i Index)) (=> (grants-at i) (grants after (token-at i))))
  :named |the rule for tokens sees every grant|))

; The rule for tokens sees only the set of a step's tokens. If the step applies one entry, this
; assumption is a tautology.
(assert (! (forall ((i Index)) (=> (and (grants-at i) (applies (token-at i))) (= (token-at i) i)))
  :named |a step that applies several entries does not give one the index of another|))

;;; The invariant

(define-fun log-of ((w World) (n Server)) Log (log (server w n)))
(define-fun is-in ((w World) (n Server) (r Role) (t Int)) Bool
  (and (= (role (server w n)) r) (= (term (server w n)) t)))
(define-fun carries ((w World) (m Message) (k Kind)) Bool (and (network w m) (= (kind m) k)))

; A server has one ballot in a term, and a leader has the ballots of a majority. So a term has one leader.
(define-fun invariant.ballots ((w World)) Bool
  (and (forall ((v Server) (t Int) (c Server))
         (=> (ballot w v t c)
             (and (distinct c nobody) (<= t (term (server w v))) (<= t (term (server w c)))
                  (=> (= t (term (server w v))) (= (voted-for (server w v)) c)))))
       (forall ((v Server) (t Int) (c Server) (d Server))
         (=> (and (ballot w v t c) (ballot w v t d)) (= c d)))
       (forall ((m Message)) (=> (carries w m vote) (ballot w (from m) (term-of m) (to m))))))

(define-fun invariant.candidates ((w World)) Bool
  (and (forall ((n Server) (v Server))
         (=> (and (= (role (server w n)) candidate) (or (= v n) (counted (server w n) v)))
             (ballot w v (term (server w n)) n)))
       (forall ((n Server))
         (and (<= 0 (term (server w n))) (=> (distinct (role (server w n)) follower) (< 0 (term (server w n))))))
       (forall ((m Message))
         (=> (carries w m request-vote)
             (and (distinct (from m) nobody) (<= (term-of m) (term (server w (from m))))
                  (=> (is-in w (from m) candidate (term-of m))
                      (and (= (last (entries m)) (last (log-of w (from m))))
                           (= (last-term (entries m)) (last-term (log-of w (from m)))))))))))

(define-fun invariant.leaders ((w World)) Bool
  (and (forall ((t Int) (v Server))
         (=> (and (elected w t) (member v (electors w t))) (ballot w v t (winner w t))))
       (forall ((t Int))
         (=> (elected w t)
             (and (< 0 t) (is-majority (electors w t))
                  (<= t (term (server w (winner w t)))) (not (is-in w (winner w t) candidate t)))))
       (forall ((n Server))
         (let ((t (term (server w n))))
           (=> (= (role (server w n)) leader)
               (and (elected w t) (= (winner w t) n) (= (leader-log w t) (log-of w n))
                    (= (relayed w t) (source w n)) (<= (last (log-of w n)) (acked w n t))))))))

; The terms in a log never decrease, and none is later than that of its owner.
(define-fun is-sorted ((l Log) (t Int)) Bool
  (and (<= 0 (last l)) (= (term-at l 0) 0) (= (command-at l 0) 0)
       (forall ((i Index)) (=> (<= 0 i (last l)) (<= (term-at l i) t)))
       (forall ((i Index) (j Index)) (=> (<= 0 i j (last l)) (<= (term-at l i) (term-at l j))))))
(define-fun invariant.sorted-logs ((w World)) Bool
  (and (forall ((n Server)) (is-sorted (log-of w n) (term (server w n))))
       (forall ((t Int)) (=> (elected w t) (is-sorted (leader-log w t) t)))))

; Log Matching: up to any entry, a log equals that of the leader which created the entry.
(define-fun follows-leaders ((w World) (l Log)) Bool
  (and (forall ((i Index)) (=> (<= 1 i (last l)) (elected w (term-at l i))))
       (forall ((i Index) (t Int))
         (! (=> (and (< 0 i) (has l i t)) (and (<= i (last (leader-log w t))) (same-in l (leader-log w t) 0 i)))
            :pattern ((term-at l i) (elected w t))))))
(define-fun invariant.log-matching ((w World)) Bool
  (and (forall ((n Server)) (follows-leaders w (log-of w n)))
       (forall ((t Int)) (=> (elected w t) (follows-leaders w (leader-log w t))))))

(define-fun invariant.appends ((w World)) Bool
  (forall ((m Message))
    (=> (carries w m append)
        (let ((t (term-of m)))
          (and (elected w t) (<= (index m) (top w (relayed w t)))
               (<= 0 (previous m) (last (entries m)) (last (leader-log w t)))
               (same-in (entries m) (leader-log w t) (previous m) (last (entries m))))))))

(define-fun invariant.acks ((w World)) Bool
  (and (forall ((v Server) (t Int))
         (and (<= 0 (acked w v t))
              (=> (< 0 (acked w v t))
                  (and (elected w t) (<= t (term (server w v))) (<= (acked w v t) (last (leader-log w t)))))))
       (forall ((m Message)) (=> (carries w m ack) (<= (index m) (acked w (from m) (term-of m)))))
       (forall ((n Server) (v Server))
         (=> (= (role (server w n)) leader) (<= (matched (server w n) v) (acked w v (term (server w n))))))))

; The leader of term t created entry i, and each server of q has acknowledged it or still can.
(define-fun is-committable ((w World) (t Int) (i Index) (q Servers)) Bool
  (and (elected w t) (is-majority q) (< 0 i) (has (leader-log w t) i t)
       (forall ((v Server)) (=> (member v q) (or (<= i (acked w v t)) (<= (term (server w v)) t))))))

; Such an entry stays with whoever acknowledged it, so that any candidate with that vote has it,
; and so does every later leader. This is Leader Completeness.
(define-fun invariant.retention ((w World)) Bool
  (forall ((t Int) (i Index) (q Servers))
    (! (=> (is-committable w t i q)
           (forall ((v Server)) (=> (<= i (acked w v t)) (has (log-of w v) i t))))
       :pattern ((term-at (leader-log w t) i) (is-majority q)))))
(define-fun invariant.informed-candidates ((w World)) Bool
  (forall ((t Int) (i Index) (q Servers))
    (! (=> (is-committable w t i q)
           (forall ((v Server) (u Int) (c Server))
             (=> (and (<= i (acked w v t)) (< t u) (ballot w v u c) (is-in w c candidate u))
                 (has (log-of w c) i t))))
       :pattern ((term-at (leader-log w t) i) (is-majority q)))))
(define-fun invariant.leader-completeness ((w World)) Bool
  (forall ((t Int) (i Index) (q Servers))
    (! (=> (is-committable w t i q)
           (forall ((u Int)) (=> (and (< t u) (elected w u)) (has (leader-log w u) i t))))
       :pattern ((term-at (leader-log w t) i) (is-majority q)))))

(define-fun invariant.majorities ((w World)) Bool
  (forall ((t Int))
    (and (<= 0 (top w t))
         (=> (< 0 (top w t))
             (and (elected w t) (has (leader-log w t) (top w t) t) (is-majority (ackers w t))
                  (forall ((v Server)) (=> (member v (ackers w t)) (<= (top w t) (acked w v t))))))
         (=> (elected w t) (<= (relayed w t) t)))))
(define-fun invariant.later-leaders ((w World)) Bool
  (forall ((t Int) (u Int))
    (=> (and (< 0 (top w t)) (<= t u) (elected w u))
        (and (<= (top w t) (last (leader-log w u))) (same-in (leader-log w t) (leader-log w u) 0 (top w t))))))

(define-fun invariant.commits ((w World)) Bool
  (and (forall ((n Server))
         (let ((s (server w n)) (t (source w n)))
           (and (<= t (term s)) (<= 0 (commit s) (last (log s))) (<= (commit s) (top w t))
                (=> (= (role s) leader) (<= (top w (term s)) (commit s))))))
       (forall ((n Server))
         (=> (< 0 (commit (server w n)))
             (same-in (log-of w n) (leader-log w (source w n)) 0 (commit (server w n)))))))

; State Machine Safety: whatever any leader has committed is a prefix of the one committed log.
(define-fun invariant.decisions ((w World)) Bool
  (and (<= 0 (decided w) (top w (frontier w)))
       (forall ((t Int)) (<= (top w t) (decided w)))
       (forall ((t Int) (i Index))
         (! (=> (and (< 0 i) (<= i (top w t))) (= (decision w i) (outcome (leader-log w t) i)))
            :pattern ((decision w i) (top w t))))))

; The history has exactly the grants of the committed log, and a token is the index of its entry.
(define-fun invariant.history ((w World)) Bool
  (forall ((r Request) (i Index))
    (= (granted w r i) (and (<= 1 i (decided w)) (is-grant (decision w i)) (= (grantee (decision w i)) r)))))

;;; The proof
;
; Each goal follows from the rules, the step, and the facts after `from`. An invariant is assumed
; before the step, and also after it once it has been proved.

(define-fun current () Log (leader-log now (term after)))

(set-info :prove (ballots from candidates))
(set-info :prove (candidates from ballots sorted-logs))
(set-info :prove (leaders from ballots candidates))

; A term has one leader, whose log only grows.
(define-fun lemma.one-leader () Bool
  (and (=> (and (= (role after) leader) (elected now (term after))) (was leader))
       (=> (was leader) (and (elected now (term after)) (= current (log before))))))
(set-info :prove (one-leader from ballots candidates leaders))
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

; A step makes no entry committable, except those that it creates.
(define-fun lemma.committable () Bool
  (forall ((t Int) (i Index) (q Servers))
    (! (=> (is-committable next t i q)
           (or (is-committable now t i q) (and (leads t) (not (and (elected now t) (<= i (last current)))))))
       :pattern ((term-at (leader-log next t) i) (is-majority q)))))
(set-info :prove (committable from one-leader growth))

; A log that is at least as up to date as one with a committable entry has that entry too.
(define-fun lemma.better-log () Bool
  (forall ((t Int) (i Index) (q Servers))
    (! (let ((mine (log before)) (other (log-of now (from input))))
         (=> (and (is-committable now t i q) (has mine i t)
                  (or (< (last-term mine) (last-term other))
                      (and (= (last-term mine) (last-term other)) (<= (last mine) (last other)))))
             (has other i t)))
       :pattern ((term-at (leader-log now t) i) (is-majority q)))))
(set-info :prove (better-log from sorted-logs log-matching leader-completeness))

(define-fun lemma.kept () Bool
  (forall ((t Int) (i Index) (q Servers))
    (! (=> (and (is-committable now t i q) (<= i (acked now self t))) (has (log after) i t))
       :pattern ((term-at (leader-log now t) i) (is-majority q)))))
(set-info :prove (kept from new-log acks retention leader-completeness log-matching))

(set-info :prove (retention from committable kept one-leader growth agreement acks))
(set-info :prove (informed-candidates from committable kept better-log growth ballots candidates sorted-logs acks retention))
(set-info :prove (leader-completeness from committable one-leader growth ballots candidates leaders acks informed-candidates))
(set-info :prove (majorities from one-leader growth old-log leaders acks commits))
(set-info :prove (later-leaders from majorities leader-completeness log-matching))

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
