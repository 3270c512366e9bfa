; The TTL lock issues increasing tokens, for any number of clients, requests and crashes.
; The rules of a step are in `protocols/locks/redis/ttl/spec.smt2`.

;;; The system
;
; Any input may arrive at any time. That covers every client, and lost, late and repeated requests.

(declare-sort World 0)
(declare-fun server (World) State)

; History variables. They record what has happened, and no rule reads them.
(declare-fun granted (World Value Int) Bool)    ; a reply has granted the lock with this token

(declare-const now World)
(declare-const next World)
(declare-const crashes Bool)                    ; the server crashes at the end of the step

(define-fun initial () Bool
  (and (= (holder (server now)) nobody) (= (counter (server now)) 0)
       (forall ((v Value) (t Int)) (not (granted now v t)))))

(define-fun step () Bool
  (and (= before (server now))
       (or (= (server next) after) (and crashes (not synced) (= (server next) before)))
       (forall ((v Value) (t Int)) (= (granted next v t) (or (granted now v t) (grants after v t))))))

;;; The invariant

; The counter is at least every token, and the current key has the latest one.
(define-fun invariant.tokens ((w World)) Bool
  (let ((s (server w)))
    (and (=> (distinct (holder s) nobody) (<= (token s) (counter s)))
         (forall ((v Value) (t Int))
           (=> (granted w v t)
               (and (<= t (counter s))
                    (=> (distinct (holder s) nobody)
                        (or (< t (token s)) (and (= t (token s)) (= v (holder s)))))))))))

;;; The theorem

; A grant either repeats the latest one, or has a larger token than all earlier ones.
(define-fun theorem () Bool
  (forall ((v Value) (t Int) (u Value) (earlier Int))
    (=> (and (grants after v t) (granted now u earlier))
        (or (< earlier t) (and (= earlier t) (= u v))))))

;;; The proof

(set-info :prove (tokens from))
(set-info :prove (theorem from tokens))

;;; The proof is not vacuous

; This execution is possible: a grant, a crash, an expiry, and a second grant.
(declare-fun first () Value)
(declare-fun second () Value)
(set-info :execution (
  (grants after first 1)
  crashes
  (and (= input expiry) deletes-key)
  (and (grants after second 2) (distinct first second))))

; Without this rule, a token repeats.
(set-info :counterexample (|a write is synced before the reply leaves|
  (and (grants after first 1) crashes)
  (grants after second 1)))

; These rules keep a holder from losing its lock. Tokens increase without them.
(set-info :unneeded (
  |only an acquire sets a key, and only if the lock is free|
  |a release deletes only the key of its own request|))
