; The history of grants of one lock, and the theorem that every lock's proof concludes.
;
; A proof includes this file after it has defined the sort `Request`, and `(issues r t)`: in the
; step from `now` to `next`, a server grants the lock to request r with token t.

; A grant is a request with a token. To issue the same pair again is to repeat that grant.
(declare-datatype Grant ((grant (request Request) (number Int))))
(declare-fun granted (World Request Int) Bool)  ; some server has issued this pair; no rule reads it

(define-fun is-granted ((w World) (g Grant)) Bool (granted w (request g) (number g)))
(define-fun grant-token ((w World) (g Grant)) Int (number g))
(define-fun records-grants () Bool
  (forall ((r Request) (t Int)) (= (granted next r t) (or (granted now r t) (issues r t)))))

; The premise of the fencing theorem.
(set-info :include (fencing.smt2 has-no-grants tokens-increase))

; An execution `starts`, and then `advances` any number of times. Its first state must satisfy
; `initial-theorem`, and each of its steps `theorem`.
(define-fun starts () Bool (and initial (forall ((r Request) (t Int)) (not (granted now r t)))))
(define-fun advances () Bool (and step records-grants))
(define-fun initial-theorem () Bool (has-no-grants now))
(define-fun theorem () Bool (tokens-increase now next))
