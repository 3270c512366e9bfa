; Tests of the proof in `../two-phase.smt2`. `../prove.py` explains the annotations.

; This execution is possible: a grant, a crash of both servers, an expiry, and a second grant.
(declare-fun c () Server)
(declare-fun p () Server)
(declare-fun message (Int) Message)
(define-fun does ((n Server) (k Kind) (i Int) (a Attempt)) Bool
  (and (= self n) (not crashes) (sent (message i) k) (= (attempt (message i)) a)))
(define-fun handles ((i Int)) Bool (= input (message i)))
(set-info :members (Server c p))                ; a small instance, which z3 can search
(set-info :members (Attempt 0 1 2))
(define-fun is-small () Bool
  (and (distinct c p) (= some-guard p) (not (guards c))
       (forall ((a Attempt)) (and (= (coordinator a) c) (wants a) (not (takes-part c a))))
       (forall ((m Message)) (and (<= 0 (floor m) (attempt m) 2) (or (= (to m) c) (= (to m) p))))
       (forall ((s State)) (<= 0 (latest s) 2))))
(set-info :execution (|a second grant after a crash|
  (and is-small (does c prepare 1 1) (voting after 1))
  (and (handles 1) (does p yes 2 1))
  (and (handles 2) (does c commit 3 1) (decides 1) (= (token new 1) 1))
  (and (handles 3) (does p ack 4 1) (holds new 1))
  (and (= self c) crashes)
  (and (= self p) crashes)
  (and (= self p) (= (kind input) expiry) (not (holds new 1)))
  (and (does c prepare 5 2) (voting after 2))
  (and (handles 5) (does p yes 6 2))
  (and (handles 6) (does c commit 7 2) (decides 2) (= (token new 2) 2))))

; Without this rule, a token repeats.
(set-info :counterexample (|a participant syncs that it has prepared before it votes|
  (and is-small (does c prepare 1 1) (does c prepare 2 2) (voting after 1) (voting after 2))
  (and (handles 1) (does p yes 3 1))
  (and (= self p) crashes)
  (and (handles 2) (does p yes 4 2))
  (and (handles 3) (= self c) (decides 1))
  (and (handles 4) (= self c) (decides 2))))

(set-info :weakening (|a proposed token may equal the counter|
  (< (counter old) (token new a)) (<= (counter old) (token new a))))
(set-info :weakening (|a participant may prepare while it is in doubt|
  (not (prepared old b)) true))
(set-info :weakening (|a coordinator may announce an abort while it counts votes|
  (and (= (coordinator a) self) (<= a (latest after)) (not (voting after a)) (not (logged new a)))
  (and (= (coordinator a) self) (<= a (latest after)) (not (logged new a)))))

; Tokens increase without these rules.
(set-info :unneeded (
  |a restarted server syncs what it has recovered|
  |a lock is held from its commit until its own release or the end of its lease|))

; The rule requires this twice: once itself, and once in `is-offered`.
(set-info :tolerated (|a commit needs a yes from every participant, and takes the largest token|
  ((voting before a) true)))
; This serves mutual exclusion. A holder has committed, so the counter is already at its token.
(set-info :tolerated (|a participant prepares only if the lock is neither held nor in doubt|
  ((not (holds old b)) true)))
; A vote for a larger token only raises the final one.
(set-info :tolerated (|a participant votes yes only for what it has prepared|
  ((= (token-of m) (token new (attempt m))) (>= (token-of m) (token new (attempt m))))))
; These concern an attempt whose outcome is already fixed.
(set-info :tolerated (|a participant prepares only on request, and never after it has renounced|
  ((not (committed old a)) true)))
(set-info :tolerated (|a participant commits only what it has prepared, and only when told to|
  ((prepared old a) true)))
(set-info :tolerated (|a participant in doubt never aborts on its own|
  ((not (committed old a)) true)))
(set-info :tolerated (|a participant renounces only an attempt that it has not voted for|
  ((not (is-over old a)) true)))
