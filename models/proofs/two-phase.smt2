; Two-phase commit issues increasing tokens, for any number of coordinators, participants, attempts
; and messages. The rules of a step are in `protocols/locks/classic/two_phase/spec.smt2`.

;;; The system

(declare-sort World 0)
(declare-fun server (World Server) State)
(declare-fun disk (World Server) Disk)          ; what a power failure would leave
(declare-fun network (World Message) Bool)      ; never shrinks: any message may be lost, late or repeated

; History variables. They record what has happened, and no rule reads them.
(declare-fun decided (World Attempt) Bool)      ; the coordinator has committed it,
(declare-fun final (World Attempt) Int)         ; with this token
(declare-fun promised (World Server Attempt) Bool)   ; the participant has prepared it,
(declare-fun proposal (World Server Attempt) Int)    ; first with this token,
(declare-fun done (World Server Attempt) Bool)       ; and committed it
(declare-fun refused (World Server Attempt) Bool)    ; it renounced the attempt without ever preparing it
(declare-fun aborted (World Attempt) Bool)      ; somebody has announced its abort

(declare-const now World)
(declare-const next World)
(declare-const crashes Bool)                    ; the step is the first after a crash

(define-fun is-empty ((d Disk)) Bool
  (forall ((a Attempt))
    (not (or (logged d a) (prepared d a) (committed d a) (renounced d a) (is-over d a) (holds d a)))))
(define-fun is-idle ((s State)) Bool
  (and (forall ((a Attempt)) (not (voting s a))) (forall ((a Attempt) (p Server)) (not (has-ack s a p)))))

(define-fun initial () Bool
  (and (forall ((n Server))
         (and (is-idle (server now n)) (is-empty (disk now n)) (= (counter (disk now n)) 0)
              (= (data (server now n)) (disk now n))))
       (forall ((m Message)) (not (network now m)))
       (forall ((a Attempt)) (not (or (decided now a) (aborted now a))))
       (forall ((p Server) (a Attempt)) (not (or (promised now p a) (done now p a) (refused now p a))))))

(define-fun is-local ((k Kind)) Bool (or (= k none) (= k release) (= k expiry)))

(define-fun step () Bool
  (and (ite crashes
            (and (= (kind input) start) (is-idle before)
                 (or (= old (disk now self)) (= old (data (server now self)))))
            (and (= before (server now self)) (distinct (kind input) start)
                 (or (is-local (kind input)) (and (network now input) (= (to input) self)))))
       (= (server next self) after)
       (or (= (disk next self) new) (and (not synced) (= (disk next self) (disk now self))))
       (forall ((n Server))
         (=> (distinct n self) (and (= (server next n) (server now n)) (= (disk next n) (disk now n)))))
       (forall ((m Message)) (=> (sends after m) (= (from m) self)))
       (forall ((m Message)) (= (network next m) (or (network now m) (sends after m))))

       (forall ((a Attempt))
         (and (= (decided next a) (or (decided now a) (decides a)))
              (= (final next a) (ite (decides a) (token new a) (final now a)))
              (= (aborted next a)
                 (or (aborted now a) (exists ((m Message)) (and (sent m abort) (= (attempt m) a)))))))
       (forall ((p Server) (a Attempt))
         (and (= (promised next p a) (or (promised now p a) (and (= p self) (prepares a))))
              (= (proposal next p a) (ite (promised now p a) (proposal now p a) (token new a)))
              (= (done next p a) (or (done now p a) (and (= p self) (commits a))))
              (= (refused next p a)
                 (or (refused now p a) (and (= p self) (renounces a) (not (promised now p a)))))))))

;;; Assumptions

(declare-fun some-guard () Server)
(assert (! (guards some-guard)
  :named |a lock has at least one guard|))

(assert (! (forall ((p Server) (a Attempt))
             (! (=> (and (guards p) (wants a)) (takes-part p a)) :pattern ((guards p) (wants a))))
  :named |an attempt involves every guard of its locks|))

; An attempt's number begins with its coordinator's incarnation number, which `start` delivers.
(assert (! (=> crashes (<= (latest (server now self)) (attempt input)))
  :named |a coordinator's incarnation number increases with every restart|))

;;; Grants

; An attempt is granted when its coordinator commits it. Every announcement of a commit counts too.
(define-sort Request () Attempt)
(define-fun issues ((a Attempt) (t Int)) Bool
  (and (wants a)
       (or (and (decides a) (= (token new a) t))
           (exists ((m Message)) (and (sent m commit) (= (attempt m) a) (= (token-of m) t))))))
(set-info :include (history.smt2))

;;; The invariant

(define-fun carries ((w World) (m Message) (k Kind)) Bool (and (network w m) (= (kind m) k)))

; Voting on the attempt has ended, and will never begin again.
(define-fun is-closed ((w World) (a Attempt)) Bool
  (let ((s (server w (coordinator a)))) (and (<= a (latest s)) (not (voting s a)))))
; If the attempt was committed, every participant knows that. So an abort can do no harm.
(define-fun is-known ((w World) (a Attempt)) Bool
  (forall ((p Server)) (=> (and (decided w a) (takes-part p a)) (done w p a))))
(define-fun is-settled ((w World) (a Attempt)) Bool (and (is-closed w a) (is-known w a)))
; The attempt cannot be committed from now on.
(define-fun is-doomed ((w World) (a Attempt)) Bool
  (or (is-settled w a)
      (and (not (decided w a)) (exists ((p Server)) (and (takes-part p a) (refused w p a))))))
; The participant's vote stands for at least this token, unless the attempt is past caring.
(define-fun has-voted ((w World) (p Server) (a Attempt) (t Int)) Bool
  (and (promised w p a) (or (<= (proposal w p a) t) (aborted w a) (decided w a))))

; What holds of a server's records, both in memory and on disk.
(define-fun is-logged-soundly ((w World) (n Server) (d Disk)) Bool
  (forall ((a Attempt))
    (and (=> (logged d a) (and (= n (coordinator a)) (decided w a) (= (token d a) (final w a))))
         (=> (and (= n (coordinator a)) (not (logged d a))) (is-known w a)))))
(define-fun is-recorded-soundly ((w World) (p Server) (d Disk)) Bool
  (forall ((a Attempt))
    (and (=> (prepared d a) (has-voted w p a (token d a)))
         (=> (committed d a) (and (done w p a) (= (token d a) (final w a))))
         (=> (promised w p a) (or (prepared d a) (done w p a) (aborted w a)))
         (=> (done w p a) (or (committed d a) (is-over d a)))
         (=> (and (done w p a) (guards p) (wants a)) (<= (final w a) (counter d))))))
(define-fun is-closed-soundly ((w World) (p Server) (d Disk)) Bool
  (forall ((a Attempt))
    (and (=> (is-over d a) (is-settled w a))
         (=> (renounced d a) (is-doomed w a))
         (=> (and (refused w p a) (not (is-closed w a))) (and (renounced d a) (not (promised w p a)))))))

(define-fun invariant.attempts ((w World)) Bool
  (and (forall ((n Server) (a Attempt))
         (=> (voting (server w n) a) (and (= n (coordinator a)) (<= a (latest (server w n))))))
       (forall ((a Attempt)) (=> (decided w a) (is-closed w a)))
       (forall ((p Server) (a Attempt)) (=> (and (decided w a) (takes-part p a)) (promised w p a)))
       (forall ((p Server) (a Attempt)) (=> (done w p a) (decided w a)))))

(define-fun invariant.logs ((w World)) Bool
  (and (forall ((n Server)) (is-logged-soundly w n (data (server w n))))
       (forall ((n Server)) (is-logged-soundly w n (disk w n)))))
(define-fun invariant.records ((w World)) Bool
  (and (forall ((n Server)) (is-recorded-soundly w n (data (server w n))))
       (forall ((n Server)) (is-recorded-soundly w n (disk w n)))))
(define-fun invariant.renunciations ((w World)) Bool
  (and (forall ((n Server)) (is-closed-soundly w n (data (server w n))))
       (forall ((n Server)) (is-closed-soundly w n (disk w n)))))

; Atomic commitment: an abort is announced only if it cannot contradict a commit.
(define-fun invariant.aborts ((w World)) Bool
  (and (forall ((a Attempt)) (=> (aborted w a) (is-doomed w a)))
       (forall ((m Message)) (=> (carries w m abort) (aborted w (attempt m))))))

(define-fun invariant.messages ((w World)) Bool
  (and (forall ((m Message)) (=> (carries w m yes) (has-voted w (from m) (attempt m) (token-of m))))
       (forall ((m Message))
         (=> (carries w m commit) (and (decided w (attempt m)) (= (token-of m) (final w (attempt m))))))
       (forall ((m Message))
         (=> (and (carries w m ack) (takes-part (from m) (attempt m))) (done w (from m) (attempt m))))
       (forall ((m Message))
         (=> (carries w m inquire) (or (= (to m) (coordinator (attempt m))) (takes-part (to m) (attempt m)))))
       (forall ((m Message) (a Attempt))
         (=> (and (carries w m prepare) (= (coordinator a) (coordinator (attempt m))) (< a (floor m)))
             (is-settled w a)))))

(define-fun invariant.tallies ((w World)) Bool
  (and (forall ((n Server) (a Attempt) (p Server))
         (let ((s (server w n))) (=> (and (voting s a) (has-yes s a p)) (has-voted w p a (offer s a p)))))
       (forall ((n Server) (a Attempt) (p Server))
         (let ((s (server w n)))
           (=> (and (logged (data s) a) (has-ack s a p) (takes-part p a)) (done w p a))))))

; A guard has one open promise at a time, and it proposes a token above all that were granted.
(define-fun is-open ((w World) (p Server) (a Attempt)) Bool
  (and (guards p) (wants a) (promised w p a) (not (done w p a)) (not (aborted w a))))
(define-fun invariant.tokens ((w World)) Bool
  (and (forall ((p Server) (a Attempt) (b Attempt)) (=> (and (is-open w p a) (is-open w p b)) (= a b)))
       (forall ((p Server) (a Attempt) (b Attempt))
         (=> (and (is-open w p a) (not (decided w a)) (decided w b) (wants b))
             (< (final w b) (proposal w p a))))))

(define-fun invariant.positive ((w World)) Bool
  (and (forall ((n Server)) (and (<= 0 (counter (data (server w n)))) (<= 0 (counter (disk w n)))))
       (forall ((p Server) (a Attempt)) (=> (and (guards p) (wants a) (promised w p a)) (< 0 (proposal w p a))))))

; The history has exactly the commits.
(define-fun invariant.history ((w World)) Bool
  (forall ((a Attempt) (t Int)) (= (granted w a t) (and (decided w a) (wants a) (= (final w a) t)))))

;;; The proof
;
; Each goal follows from the rules, the step, and the facts after `from`. An invariant is assumed
; before the step, and also after it once it has been proved.

; The step starts from sound records, whether they come from memory or from the disk.
(define-fun lemma.start () Bool
  (and (is-logged-soundly now self old) (is-recorded-soundly now self old) (is-closed-soundly now self old)))
(set-info :prove (start from logs records renunciations))

; An attempt that is committed in this step has every participant's promise, so it was not doomed.
(define-fun lemma.decision () Bool
  (forall ((a Attempt))
    (=> (decides a)
        (and (= self (coordinator a)) (not (decided now a)) (not (is-doomed now a)) (not (aborted now a))
             (forall ((p Server)) (=> (takes-part p a) (has-voted now p a (token new a))))))))
(set-info :prove (decision from attempts tallies messages aborts renunciations))

(define-fun lemma.stability () Bool
  (and (forall ((a Attempt)) (=> (is-closed now a) (is-closed next a)))
       (forall ((a Attempt)) (=> (is-settled now a) (is-settled next a)))
       (forall ((a Attempt)) (=> (is-doomed now a) (is-doomed next a)))))
(set-info :prove (stability from decision attempts))

(set-info :prove (attempts from decision stability messages))
(define-fun lemma.log () Bool (is-logged-soundly next self new))
(set-info :prove (log from start decision tallies messages))
(set-info :prove (logs from log decision))
(define-fun lemma.record () Bool (is-recorded-soundly next self new))
(set-info :prove (record from start decision attempts messages aborts))
(set-info :prove (records from record decision attempts))
(define-fun lemma.renunciation () Bool (is-closed-soundly next self new))
(set-info :prove (renunciation from start stability attempts messages aborts))
(set-info :prove (renunciations from renunciation stability))
(set-info :prove (aborts from stability log renunciation))
(set-info :prove (messages from start stability decision attempts log record aborts))
(set-info :prove (tallies from messages))
(set-info :prove (tokens from start decision attempts aborts))
(set-info :prove (positive from))
(set-info :prove (history from decision messages))

; A step commits at most one attempt for the lock, with a larger token than every earlier commit.
(define-fun lemma.order () Bool
  (and (forall ((a Attempt)) (=> (and (decides a) (wants a)) (< 0 (final next a))))
       (forall ((a Attempt) (b Attempt))
         (=> (and (decides a) (wants a) (decided next b) (wants b) (distinct a b))
             (and (decided now b) (< (final next b) (final next a)))))))
(set-info :prove (order from decision attempts tokens positive))
(set-info :prove (theorem from decision order history))
