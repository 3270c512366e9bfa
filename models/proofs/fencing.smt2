; The fencing theorem for any number of clients, grants and messages: `z3 fencing.smt2`.
;
; A client takes part only through its grants, so the proof quantifies over grants. The steps have
; no guards on time or order, and none removes a message. That covers every pause, delay,
; reordering and duplicate. A crash, a loss or a rejection changes none of these variables.
;
; tests/all/fencing.rs evaluates `initial`, `invariant` and `step` from this file on the states and
; steps of the real storage and application.

(declare-sort World 0)
(declare-sort Grant 0)

(declare-fun fence (World) Int)                 ; the highest token that the storage has accepted
(declare-fun version (World) Int)               ; the version of the resource
(declare-fun lost (World) Bool)                 ; an update has been lost
(declare-fun token (World Grant) Int)           ; the grant's token; 0 until it is granted
(declare-fun served (World Grant Int) Bool)     ; the storage has served this version to its read
(declare-fun requested (World Grant Int) Bool)  ; its holder has sent a write based on this version
(declare-fun applied (World Grant) Bool)        ; the storage has applied its write

(define-fun is-granted ((s World) (g Grant)) Bool (distinct (token s g) 0))
(define-fun grant-token ((s World) (g Grant)) Int (token s g))

;;; The premise: tokens increase
;
; These two definitions are all that this proof knows about the lock. They are also the theorem of
; every lock's proof: `history.smt2` imports them from here.

; The history of grants starts empty.
(define-fun has-no-grants ((s World)) Bool (forall ((g Grant)) (not (is-granted s g))))

; In a step from s to t, every grant stays in the history and keeps its token. The token of a new
; grant is positive, larger than every earlier token, and not shared with another new grant.
(define-fun tokens-increase ((s World) (t World)) Bool
  (and (forall ((g Grant))
         (=> (is-granted s g) (and (is-granted t g) (= (grant-token t g) (grant-token s g)))))
       (forall ((g Grant))
         (=> (and (is-granted t g) (not (is-granted s g))) (< 0 (grant-token t g))))
       (forall ((g Grant) (h Grant))
         (=> (and (is-granted t g) (not (is-granted s g)) (is-granted t h) (distinct g h))
             (ite (is-granted s h)
                  (< (grant-token t h) (grant-token t g))
                  (distinct (grant-token t h) (grant-token t g)))))))

;;; The storage and its clients

(define-fun initial ((s World)) Bool
  (and (has-no-grants s) (= (fence s) 0) (not (lost s))
       (forall ((g Grant) (v Int))
         (and (not (served s g v)) (not (requested s g v)) (not (applied s g))))))

(define-fun invariant ((s World)) Bool
  (and (not (lost s))
       ; Tokens are unique.
       (forall ((g Grant) (h Grant))
         (=> (and (< 0 (token s g)) (= (token s g) (token s h))) (= g h)))
       ; A write is based on a version that was read.
       (forall ((g Grant) (v Int)) (=> (requested s g v) (served s g v)))
       ; A read has raised the fence to its token.
       (forall ((g Grant) (v Int))
         (=> (served s g v) (and (< 0 (token s g)) (<= (token s g) (fence s)))))
       ; The one grant that can still write has read the current version.
       (forall ((g Grant) (v Int))
         (=> (and (served s g v) (= (token s g) (fence s)) (not (applied s g)))
             (= v (version s))))))

; What a step from s to t leaves unchanged.
(define-fun same-tokens ((s World) (t World)) Bool
  (forall ((h Grant)) (= (token t h) (token s h))))
(define-fun same-reads ((s World) (t World)) Bool
  (forall ((h Grant) (w Int)) (= (served t h w) (served s h w))))
(define-fun same-requests ((s World) (t World)) Bool
  (forall ((h Grant) (w Int)) (= (requested t h w) (requested s h w))))
(define-fun same-data ((s World) (t World)) Bool
  (and (= (version t) (version s)) (= (lost t) (lost s))
       (forall ((h Grant)) (= (applied t h) (applied s h)))))

; The effects of a grant and of a read, without the premises.
(define-fun hands-out ((s World) (t World)) Bool
  (and (not (same-tokens s t)) (= (fence t) (fence s))
       (same-data s t) (same-reads s t) (same-requests s t)))
(define-fun serves ((s World) (t World) (g Grant)) Bool
  (and (< 0 (token s g)) (same-tokens s t) (same-data s t) (same-requests s t)
       (forall ((h Grant) (w Int))
         (= (served t h w) (or (served s h w) (and (= h g) (= w (version s))))))))

; The steps.
(define-fun grant ((s World) (t World)) Bool (and (hands-out s t) (tokens-increase s t)))
(define-fun read ((s World) (t World)) Bool
  (exists ((g Grant)) (and (<= (fence s) (token s g)) (= (fence t) (token s g)) (serves s t g))))
(define-fun request ((s World) (t World)) Bool
  (and (= (fence t) (fence s)) (same-tokens s t) (same-data s t) (same-reads s t)
       (exists ((g Grant) (v Int))
         (and (served s g v) (not (requested s g v))
              (forall ((h Grant) (w Int))
                (= (requested t h w) (or (requested s h w) (and (= h g) (= w v)))))))))
(define-fun write ((s World) (t World)) Bool
  (and (< (version s) (version t)) (same-tokens s t) (same-reads s t) (same-requests s t)
       (exists ((g Grant) (v Int))
         (and (requested s g v) (not (applied s g))
              (<= (fence s) (token s g)) (= (fence t) (token s g))
              (= (lost t) (or (lost s) (not (= v (version s)))))
              (forall ((h Grant)) (= (applied t h) (or (applied s h) (= h g))))))))
(define-fun stutter ((s World) (t World)) Bool
  (and (= (fence t) (fence s))
       (same-tokens s t) (same-data s t) (same-reads s t) (same-requests s t)))
(define-fun step ((s World) (t World)) Bool
  (or (stutter s t) (grant s t) (read s t) (request s t) (write s t)))

; The steps that become possible if a premise is omitted.
(define-fun repeated-grant ((s World) (t World)) Bool
  (and (hands-out s t)
       (exists ((g Grant) (h Grant))
         (and (not (is-granted s g)) (is-granted s h)
              (forall ((f Grant)) (= (token t f) (token s (ite (= f g) h f))))))))
(define-fun unfenced-read ((s World) (t World)) Bool
  (and (= (fence t) (fence s)) (exists ((g Grant)) (serves s t g))))
(define-fun forget ((s World) (t World)) Bool
  (and (< (fence t) (fence s))
       (same-tokens s t) (same-data s t) (same-reads s t) (same-requests s t)))

(declare-const before World)
(declare-const after World)

(echo "expect unsat: the initial state violates the invariant")
(push) (assert (initial before)) (assert (not (invariant before))) (check-sat) (pop)

(assert (invariant before))

(echo "expect unsat: the invariant allows a lost update")
(push) (assert (lost before)) (check-sat) (pop)

(echo "expect sat: a write is possible, so the proof is not vacuous")
(push) (assert (write before after)) (check-sat) (pop)

(echo "expect sat: a grant is possible")
(push) (assert (grant before after)) (check-sat) (pop)

(assert (not (invariant after)))

(echo "expect unsat: a step violates the invariant")
(push) (assert (step before after)) (check-sat) (pop)

(echo "expect sat: a repeated token violates the invariant")
(push) (assert (repeated-grant before after)) (check-sat) (pop)

(echo "expect sat: an unfenced read violates the invariant")
(push) (assert (unfenced-read before after)) (check-sat) (pop)

(echo "expect sat: a forgotten fence violates the invariant")
(push) (assert (forget before after)) (check-sat) (pop)
