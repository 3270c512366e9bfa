; Tests of the proof in `../ttl.smt2`. `../prove.py` explains the annotations.

; This execution is possible: a grant, a crash, an expiry, and a second grant.
(declare-fun first () Value)
(declare-fun second () Value)
(set-info :execution (|a second grant after a crash|
  (grants after first 1)
  crashes
  (and (= input expiry) deletes-key)
  (and (grants after second 2) (distinct first second))))

; Without this rule, a token repeats.
(set-info :counterexample (|a write is synced before the reply leaves|
  (and (grants after first 1) crashes)
  (grants after second 1)))

(set-info :weakening (|a token may equal the counter|
  (< (counter before) (token after)) (<= (counter before) (token after))))
(set-info :counterexample (|a token may equal the counter|
  (grants after first 1)
  deletes-key
  (grants after second 1)))

; These rules keep a holder from losing its lock. Tokens increase without them.
(set-info :unneeded (
  |only an acquire sets a key, and only if the lock is free|
  |a release deletes only the key of its own request|))

; These exempt a key whose token changes while its value stays. The rule for acquires forbids that.
(set-info :tolerated (|a new key gets a token above the counter, and raises the counter to it|
  ((= (token after) (token before)) true)
  ((= (token after) (token before)) (<= (token after) (token before)))
  ((= (token after) (token before)) (>= (token after) (token before)))))
