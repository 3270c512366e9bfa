; Raft issues increasing tokens, for any number of servers, terms, entries and messages.
; Membership may change by one server at a time. The rules of a step are in
; `protocols/locks/consensus/raft/spec.smt2`.

;;; The system

; What the lock table does to one lock when it applies an entry of a log. Nothing here says which
; token it issues: that must follow from the rules.
(declare-sort Request 0)
(declare-sort Outcome 0)
(declare-fun outcome (Log Index) Outcome)
(declare-fun is-grant (Outcome) Bool)           ; it grants the lock,
(declare-fun grantee (Outcome) Request)         ; to this request,
(declare-fun token (Outcome) Int)               ; with this token

; Some commands are configurations. Command 0, at index 0 of every log, is the first.
(declare-fun is-quorum (Int Servers) Bool)      ; these servers are a majority of the configuration
(declare-fun is-near (Int Int) Bool)            ; two configurations differ by at most one server
(define-fun is-change ((l Log) (i Index)) Bool (or (= i 0) (is-configuration (command-at l i))))
; Entry k is the latest configuration up to entry n.
(define-fun is-latest ((l Log) (k Index) (n Index)) Bool
  (and (<= 0 k n) (is-change l k)
       (forall ((j Index)) (! (=> (and (< k j) (<= j n)) (not (is-change l j))) :pattern ((command-at l j))))))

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
(declare-fun inherited (World Int) Index)       ; when its log had this length
(declare-fun elected-under (World Int) Index)   ; and its latest configuration here,
(declare-fun leader-log (World Int) Log)        ; with this log when it last led
(declare-fun acked (World Server Int) Index)    ; how much of that log a server had in that term
(declare-fun dropped (World Int Index) Int)     ; the first later term whose leader lacks a term's entry, or 0
(declare-fun tallied (World Int Index) Bool)    ; the leader of a term committed this entry by counting
(declare-fun ackers (World Int Index) Servers)  ; these servers,
(declare-fun tallied-under (World Int Index) Index)  ; a majority of the configuration at this index
(declare-fun top (World Int) Index)             ; the last such entry
(declare-fun base (World Int Index) Index)      ; the leader's commit index when it appended a configuration,
(declare-fun parent (World Int Index) Index)    ; and the index of the configuration before it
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
                (= (voters s) (logged-voters s)) (= (source now n) 0))))
       (forall ((m Message)) (not (network now m)))
       (forall ((t Int)) (and (not (elected now t)) (= (top now t) 0)))
       (forall ((v Server) (t Int) (c Server)) (not (ballot now v t c)))
       (forall ((t Int) (i Index)) (and (not (tallied now t i)) (= (dropped now t i) 0)))
       (forall ((v Server) (t Int)) (= (acked now v t) 0))))

(define-fun restarted ((s State)) Bool
  (and (or (= survivor after) (and (not synced) (= survivor before)))
       (= (term s) (term survivor)) (= (voted-for s) (voted-for survivor)) (= (log s) (log survivor))
       (= (role s) follower) (<= 0 (commit s) (commit survivor)) (= (voters s) (logged-voters s))))

(define-fun leads ((t Int)) Bool (and (= (role after) leader) (= t (term after))))
(define-fun wins ((t Int)) Bool (and (leads t) (not (was leader))))
(define-fun counts ((t Int)) Bool (and commits (was leader) (= t (term after))))
(define-fun tallies ((t Int) (i Index)) Bool (and (counts t) (= i (commit after))))
(define-fun creates ((t Int) (i Index)) Bool (and (leads t) (< (last (log before)) i)))
(define-fun is-dropped ((w World) (t Int) (i Index) (u Int)) Bool (<= 1 (dropped w t i) u))
(define-fun drops ((t Int) (i Index)) Bool
  (and (wins (term after)) (< 0 t (term after)) (not (has (log after) i t)) (not (is-dropped now t i (term after)))))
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
              (= (inherited next t) (ite (wins t) (last (log before)) (inherited now t)))
              (= (elected-under next t) (ite (wins t) (changed-at before) (elected-under now t)))
              (or (wins t) (= (electors next t) (electors now t)))))
       (forall ((t Int) (i Index))
         (! (= (dropped next t i) (ite (drops t i) (term after) (dropped now t i))) :pattern ((dropped next t i))))
       (forall ((t Int) (i Index))
         (! (and (= (tallied next t i) (or (tallied now t i) (tallies t i)))
                 (= (tallied-under next t i) (ite (tallies t i) (changed-at before) (tallied-under now t i)))
                 (or (tallies t i) (= (ackers next t i) (ackers now t i))))
            :pattern ((tallied next t i))))
       (forall ((t Int) (i Index))
         (! (and (= (base next t i) (ite (creates t i) (commit before) (base now t i)))
                 (= (parent next t i) (ite (creates t i) (changed-at before) (parent now t i))))
            :pattern ((base next t i)) :pattern ((parent next t i))))
       (forall ((q Servers))
         (! (and (=> (and (wins (term after)) (elects q)) (elects (electors next (term after))))
                 (=> (and (counts (term after)) (confirms q)) (confirms (ackers next (term after) (commit after)))))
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
(define-fun are-close ((c Int) (d Int)) Bool (or (= c d) (is-near c d) (is-near d c)))
(assert (! (forall ((c Int) (d Int) (p Servers) (q Servers))
             (! (=> (and (are-close c d) (is-quorum c p) (is-quorum d q))
                    (and (member (common p q) p) (member (common p q) q)))
                :pattern ((is-quorum c p) (is-quorum d q))))
  :named |majorities of configurations that differ by at most one server intersect|))

; The next three give the names in the rules for membership their meaning in terms of the log.
(define-fun configuration () Int (command-at (log before) (changed-at before)))
(assert (! (and (is-latest (log before) (changed-at before) (last (log before)))
                (= (logged-voters before) (voters-of configuration)))
  :named |the logged voters are those of the latest configuration in the log|))

(assert (! (=> (= (voters before) (voters-of configuration))
               (forall ((q Servers)) (! (= (is-majority q) (is-quorum configuration q)) :pattern ((is-majority q)))))
  :named |a server counts majorities among its voters|))

(define-fun differs ((v Server) (p Servers) (q Servers)) Bool (distinct (member v p) (member v q)))
(define-fun differ-by-one ((p Servers) (q Servers)) Bool
  (forall ((v Server) (w Server)) (=> (and (differs v p q) (differs w p q)) (= v w))))
(assert (! (forall ((c Int))
             (! (=> (differ-by-one (voters-of configuration) (voters-of c)) (is-near configuration c))
                :pattern ((voters-of c))))
  :named |configurations are near if their voters differ by at most one server|))

(assert (! (forall ((k Log) (l Log) (i Index))
             (! (=> (and (< 0 i) (same-in k l 0 i)) (= (outcome k i) (outcome l i)))
                :pattern ((outcome k i) (outcome l i))))
  :named |the lock table is a function of the log|))

(assert (! (=> (was leader) (not installs))
  :named |a leader applies an entry in the step that commits it|))

(assert (! (forall ((i Index)) (=> (grants-at i) (grants after (token-at i))))
  :named |the rule for tokens sees every grant|))

; This does not use the definitions above, because it tests that they leave out no grant.
(assert (! (forall ((t Index))
             (=> (grants after t)
                 (exists ((i Index))
                   (and (not installs) (< (commit before) i) (<= i (commit after))
                        (is-grant (outcome (log after) i)) (= (token (outcome (log after) i)) t)))))
  :named |a step grants a lock only by applying an entry|))

; The rule for tokens sees only the set of a step's tokens. If the step applies one entry, this
; assumption is a tautology.
(assert (! (forall ((i Index)) (=> (and (grants-at i) (applies (token-at i))) (= (token-at i) i)))
  :named |a step that applies several entries does not give one the index of another|))

;;; The proof

(set-info :include (raft/invariant.smt2))
(set-info :include (raft/induction.smt2))
