; The specification of the TTL lock: what one step of its server may do to one lock.
;
; A step takes the server from `before` to `after`, with at most one write. It handles one `input`,
; and may reply with a grant. The rules say what a step may do and never what it must do. A lease
; may expire at any time, so nothing here depends on a clock.
;
; `models/proofs/ttl.smt2` proves from these rules that tokens increase. `refinement.rs` evaluates
; them on the real server.

(declare-sort Value 0)                          ; identifies a request, as in `SET key value NX PX`
(declare-fun nobody () Value)

(declare-sort State 0)                          ; all of it survives a crash
(declare-fun holder (State) Value)              ; the value of the lock's key
(declare-fun token (State) Int)                 ; the token that is stored with the key
(declare-fun counter (State) Int)               ; the last token that was issued, for any lock
(declare-fun grants (State Value Int) Bool)     ; the step to this state replied "taken", with this token

; `delete` is an unconditional deletion, such as an operator's.
(declare-datatype Input ((other) (acquire) (release) (expiry) (delete)))

(declare-const before State)
(declare-const input Input)
(declare-const sender Value)                    ; the value in an acquire or a release
(declare-const after State)
(declare-const synced Bool)                     ; the write was on disk before the reply left

(define-fun keeps-key () Bool (and (= (holder after) (holder before)) (= (token after) (token before))))
(define-fun sets-key () Bool (and (not keeps-key) (distinct (holder after) nobody)))
(define-fun deletes-key () Bool (and (distinct (holder before) nobody) (= (holder after) nobody)))

(assert (! synced
  :named |a write is synced before the reply leaves|))

(assert (! (<= (counter before) (counter after))
  :named |the token counter never decreases|))

(assert (! (=> sets-key (and (= input acquire) (= (holder after) sender) (= (holder before) nobody)))
  :named |only an acquire sets a key, and only if the lock is free|))

(assert (! (=> sets-key (and (< (counter before) (token after)) (<= (token after) (counter after))))
  :named |a new key gets a token above the counter, and raises the counter to it|))

(assert (! (=> deletes-key
               (or (= input expiry) (= input delete) (and (= input release) (= sender (holder before)))))
  :named |a release deletes only the key of its own request|))

(assert (! (forall ((v Value) (t Int))
             (=> (grants after v t) (and (distinct v nobody) (= v (holder after)) (= t (token after)))))
  :named |a grant reports the value and the token of the current key|))
