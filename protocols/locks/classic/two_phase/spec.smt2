; The specification of the two-phase commit lock: what one step of one server may do to one lock.
;
; A step takes a coordinator or a participant from `before` to `after`, with at most one write. It
; handles at most one message, `input`, and sends any number. The rules say what a step may do and
; never what it must do, so timeouts, queues, conflict policies and "no" votes need no rules: a
; coordinator may abort whenever it has not committed.
;
; `models/proofs/two-phase.smt2` proves from these rules that tokens increase. `refinement.rs`
; evaluates them on the real servers.

(declare-sort Server 0)
(declare-fun guards (Server) Bool)              ; this participant keeps the lock

; An attempt is a transaction that acquires a set of locks. Its coordinator numbers it.
(define-sort Attempt () Int)
(declare-fun coordinator (Attempt) Server)
(declare-fun wants (Attempt) Bool)              ; the lock is in its set
(declare-fun takes-part (Server Attempt) Bool)  ; this participant keeps some lock of its set

; `start` is the first input after a restart. Its attempt is above those of all earlier incarnations.
(declare-datatype Kind ((none) (start) (prepare) (yes) (commit) (abort) (ack) (inquire) (release) (expiry)))
(declare-sort Message 0)
(declare-fun kind (Message) Kind)
(declare-fun from (Message) Server)
(declare-fun to (Message) Server)
(declare-fun attempt (Message) Attempt)
(declare-fun token-of (Message) Int)            ; proposed by `yes`, and final in `commit`
(declare-fun floor (Message) Attempt)           ; in `prepare`: the coordinator is done with all below it

(declare-sort Disk 0)                           ; the state that survives a crash, once it is synced
(declare-fun logged (Disk Attempt) Bool)        ; the coordinator has committed it
(declare-fun prepared (Disk Attempt) Bool)      ; the participant is in doubt about it,
(declare-fun committed (Disk Attempt) Bool)     ; or has committed it,
(declare-fun renounced (Disk Attempt) Bool)     ; or will never vote yes
(declare-fun token (Disk Attempt) Int)          ; the token in any of these records
(declare-fun is-over (Disk Attempt) Bool)       ; it is below a floor
(declare-fun holds (Disk Attempt) Bool)         ; it owns the lock
(declare-fun counter (Disk) Int)                ; the largest token that the participant knows

(declare-sort State 0)
(declare-fun data (State) Disk)
(declare-fun latest (State) Attempt)            ; the coordinator's last attempt
(declare-fun voting (State Attempt) Bool)       ; it has begun the attempt, and not decided
(declare-fun has-yes (State Attempt Server) Bool)
(declare-fun offer (State Attempt Server) Int)  ; the token in that vote
(declare-fun has-ack (State Attempt Server) Bool)
(declare-fun sends (State Message) Bool)        ; the step to this state sent the message

(declare-const self Server)
(declare-const before State)
(declare-const input Message)
(declare-const after State)
(declare-const synced Bool)                     ; the write was on disk before the next message left

(define-fun old () Disk (data before))
(define-fun new () Disk (data after))
(define-fun sent ((m Message) (k Kind)) Bool (and (sends after m) (= (kind m) k)))
(define-fun received ((k Kind) (a Attempt)) Bool (and (= (kind input) k) (= (attempt input) a)))
(define-fun has-lock ((a Attempt)) Bool (and (guards self) (wants a)))

(define-fun decides ((a Attempt)) Bool (and (logged new a) (not (logged old a))))
(define-fun prepares ((a Attempt)) Bool (and (prepared new a) (not (prepared old a))))
(define-fun commits ((a Attempt)) Bool (and (committed new a) (not (committed old a))))
(define-fun renounces ((a Attempt)) Bool (and (renounced new a) (not (renounced old a))))

; The step to this state announces a grant of the lock. The proof's history must have all of these.
(define-fun grants ((s State) (a Attempt) (t Int)) Bool
  (and (wants a)
       (exists ((m Message)) (and (sends s m) (= (kind m) commit) (= (attempt m) a) (= (token-of m) t)))))

;;; Every step. Only a deletion may stay unsynced: that is the saving of presumed abort.

(assert (! (forall ((a Attempt)) (=> (decides a) synced))
  :named |a coordinator syncs a commit before it tells anyone|))
(assert (! (forall ((a Attempt)) (=> (prepares a) synced))
  :named |a participant syncs that it has prepared before it votes|))
(assert (! (forall ((a Attempt)) (=> (commits a) synced))
  :named |a participant syncs a commit before it acknowledges it|))
(assert (! (forall ((a Attempt)) (=> (renounces a) synced))
  :named |a participant syncs a renunciation before it tells anyone|))
(assert (! (=> (= (kind input) start) synced)
  :named |a restarted server syncs what it has recovered|))

(assert (! (forall ((a Attempt))
             (=> (or (and (logged old a) (logged new a)) (and (prepared old a) (prepared new a))
                     (and (committed old a) (committed new a)))
                 (= (token new a) (token old a))))
  :named |the token of a record never changes|))

;;; The coordinator

(assert (! (and (<= (latest before) (latest after))
                (=> (= (kind input) start) (<= (attempt input) (latest after)))
                (forall ((a Attempt))
                  (=> (and (voting after a) (not (voting before a)))
                      (and (= (coordinator a) self) (distinct (kind input) start)
                           (< (latest before) a) (<= a (latest after))))))
  :named |an attempt's number is never used again, even after a restart|))

(define-fun is-offered ((a Attempt) (p Server) (t Int)) Bool
  (or (and (voting before a) (has-yes before a p) (<= (offer before a p) t))
      (and (received yes a) (= (from input) p) (<= (token-of input) t))))

(assert (! (forall ((a Attempt) (p Server))
             (=> (and (voting after a) (has-yes after a p)) (is-offered a p (offer after a p))))
  :named |a vote counts only for its own attempt|))

(assert (! (forall ((a Attempt))
             (=> (decides a)
                 (and (voting before a) (not (voting after a))
                      (forall ((p Server)) (=> (takes-part p a) (is-offered a p (token new a)))))))
  :named |a commit needs a yes from every participant, and takes the largest token|))

(define-fun is-acked ((a Attempt) (p Server)) Bool
  (or (and (logged old a) (has-ack before a p)) (and (received ack a) (= (from input) p))))

(assert (! (forall ((a Attempt) (p Server))
             (=> (and (takes-part p a)
                      (ite (logged new a) (has-ack after a p) (logged old a)))
                 (is-acked a p)))
  :named |a coordinator keeps a commit until every participant has acknowledged it|))

(define-fun is-finished ((a Attempt)) Bool
  (and (= (coordinator a) self) (<= a (latest after)) (not (voting after a)) (not (logged new a))))

(assert (! (forall ((m Message) (a Attempt))
             (=> (and (sent m prepare) (= (coordinator a) (coordinator (attempt m))) (< a (floor m)))
                 (is-finished a)))
  :named |a floor is not above an attempt that is undecided or unacknowledged|))

;;; A participant

(assert (! (forall ((a Attempt))
             (=> (prepares a)
                 (and (received prepare a) (not (renounced old a)) (not (committed old a)))))
  :named |a participant prepares only on request, and never after it has renounced|))

(assert (! (forall ((a Attempt) (b Attempt))
             (=> (and (prepares a) (has-lock a) (wants b))
                 (and (not (holds old b)) (not (prepared old b)))))
  :named |a participant prepares only if the lock is neither held nor in doubt|))

(assert (! (and (<= (counter old) (counter new))
                (forall ((a Attempt))
                  (and (=> (and (prepares a) (has-lock a)) (< (counter old) (token new a)))
                       (=> (and (commits a) (has-lock a)) (<= (token new a) (counter new))))))
  :named |a proposed token is above the counter, and a commit raises the counter to its token|))

(assert (! (forall ((m Message))
             (=> (sent m yes) (and (prepared new (attempt m)) (= (token-of m) (token new (attempt m))))))
  :named |a participant votes yes only for what it has prepared|))

(assert (! (forall ((a Attempt))
             (=> (commits a)
                 (and (received commit a) (prepared old a) (= (token new a) (token-of input)))))
  :named |a participant commits only what it has prepared, and only when told to|))

(assert (! (forall ((a Attempt))
             (=> (and (prepared old a) (not (prepared new a))) (or (commits a) (received abort a))))
  :named |a participant in doubt never aborts on its own|))

(assert (! (forall ((m Message))
             (=> (sent m ack)
                 (or (committed new (attempt m))
                     (and (received commit (attempt m)) (not (prepared old (attempt m)))))))
  :named |a participant acknowledges a commit only when it is no longer in doubt|))

(assert (! (forall ((a Attempt))
             (and (=> (and (is-over new a) (not (is-over old a)))
                      (and (= (kind input) prepare) (< a (floor input))
                           (= (coordinator a) (coordinator (attempt input)))))
                  (=> (or (and (committed old a) (not (committed new a)))
                          (and (renounced old a) (not (renounced new a))) (is-over old a))
                      (is-over new a))))
  :named |a participant forgets a decision only below its coordinator's floor|))

(assert (! (forall ((a Attempt))
             (and (=> (and (holds new a) (not (holds old a))) (commits a))
                  (=> (and (holds old a) (not (holds new a)))
                      (or (received release a) (= (kind input) expiry)))))
  :named |a lock is held from its commit until its own release or the end of its lease|))

;;; Decisions, and the inquiries of a participant in doubt (Skeen, 1981)

(assert (! (forall ((m Message))
             (=> (sent m inquire) (or (= (to m) (coordinator (attempt m))) (takes-part (to m) (attempt m)))))
  :named |an inquiry goes to the coordinator or another participant|))

(assert (! (forall ((a Attempt))
             (=> (renounces a)
                 (and (received inquire a) (distinct self (coordinator a))
                      (not (prepared old a)) (not (committed old a)) (not (is-over old a)))))
  :named |a participant renounces only an attempt that it has not voted for|))

(assert (! (forall ((m Message))
             (=> (sent m commit)
                 (and (or (logged new (attempt m)) (committed new (attempt m)))
                      (= (token-of m) (token new (attempt m))))))
  :named |a commit is announced only by a server that has recorded it|))

(assert (! (forall ((m Message))
             (=> (sent m abort)
                 (or (is-finished (attempt m)) (renounced new (attempt m)) (is-over new (attempt m)))))
  :named |an abort is announced only for an attempt that is finished or renounced|))
