; The TTL lock issues increasing tokens, for any number of clients, requests and crashes.
; The rules of a step are in `protocols/locks/redis/ttl/spec.smt2`.

;;; The system
;
; Any input may arrive at any time. That covers every client, and lost, late and repeated requests.

(declare-sort World 0)
(declare-fun server (World) State)

(declare-const now World)
(declare-const next World)
(declare-const crashes Bool)                    ; the server crashes at the end of the step

(define-fun initial () Bool (and (= (holder (server now)) nobody) (= (counter (server now)) 0)))

(define-fun step () Bool
  (and (= before (server now))
       (or (= (server next) after) (and crashes (not synced) (= (server next) before)))))

;;; Grants

; A grant is a reply "taken". The value in the key identifies its request.
(define-sort Request () Value)
(define-fun issues ((v Value) (t Int)) Bool (grants after v t))
(set-info :include (history.smt2))

;;; The invariant

; The counter is at least every token, and the current key has the latest one.
(define-fun invariant.tokens ((w World)) Bool
  (let ((s (server w)))
    (and (<= 0 (counter s))
         (=> (distinct (holder s) nobody) (<= 1 (token s) (counter s)))
         (forall ((v Value) (t Int))
           (=> (granted w v t)
               (and (<= t (counter s))
                    (=> (distinct (holder s) nobody)
                        (or (< t (token s)) (and (= t (token s)) (= v (holder s)))))))))))

;;; The proof

(set-info :prove (tokens from))
(set-info :prove (theorem from tokens))
