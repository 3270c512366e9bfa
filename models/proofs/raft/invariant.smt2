; The invariant of the system in `../raft.smt2`.

(define-fun log-of ((w World) (n Server)) Log (log (server w n)))
(define-fun is-in ((w World) (n Server) (r Role) (t Int)) Bool
  (and (= (role (server w n)) r) (= (term (server w n)) t)))
(define-fun carries ((w World) (m Message) (k Kind)) Bool (and (network w m) (= (kind m) k)))

; A server's voters are in its log, and a change that a leader has proposed is safe to append.
(define-fun invariant.voters ((w World)) Bool
  (forall ((n Server)) (= (voters (server w n)) (logged-voters (server w n)))))
(define-fun invariant.proposals ((w World)) Bool
  (forall ((n Server))
    (let ((s (server w n)))
      (=> (and (= (role s) leader) (proposes s))
          (and (differ-by-one (voters s) (proposal s))
               (<= (changed-at s) (commit s)) (has (log s) (commit s) (term s)))))))

; A server has one ballot in a term, and a leader has the ballots of a majority. So a term has one leader.
(define-fun invariant.ballots ((w World)) Bool
  (and (forall ((v Server) (t Int) (c Server))
         (=> (ballot w v t c)
             (and (distinct c nobody) (<= t (term (server w v))) (<= t (term (server w c)))
                  (=> (= t (term (server w v))) (= (voted-for (server w v)) c)))))
       (forall ((v Server) (t Int) (c Server) (d Server))
         (=> (and (ballot w v t c) (ballot w v t d)) (= c d)))
       (forall ((m Message)) (=> (carries w m vote) (ballot w (from m) (term-of m) (to m))))))

(define-fun invariant.candidates ((w World)) Bool
  (and (forall ((n Server) (v Server))
         (=> (and (= (role (server w n)) candidate) (or (= v n) (counted (server w n) v)))
             (ballot w v (term (server w n)) n)))
       (forall ((n Server))
         (and (<= 0 (term (server w n))) (=> (distinct (role (server w n)) follower) (< 0 (term (server w n))))))
       (forall ((m Message))
         (=> (carries w m request-vote)
             (and (distinct (from m) nobody) (<= (term-of m) (term (server w (from m))))
                  (=> (is-in w (from m) candidate (term-of m))
                      (and (= (last (entries m)) (last (log-of w (from m))))
                           (= (last-term (entries m)) (last-term (log-of w (from m)))))))))))

(define-fun invariant.leaders ((w World)) Bool
  (and (forall ((t Int) (v Server))
         (=> (and (elected w t) (member v (electors w t))) (ballot w v t (winner w t))))
       (forall ((t Int))
         (=> (elected w t)
             (and (< 0 t)
                  (<= t (term (server w (winner w t)))) (not (is-in w (winner w t) candidate t)))))
       (forall ((n Server))
         (let ((t (term (server w n))))
           (=> (= (role (server w n)) leader)
               (and (elected w t) (= (winner w t) n) (= (leader-log w t) (log-of w n))
                    (= (relayed w t) (source w n)) (<= (last (log-of w n)) (acked w n t))))))))

; The terms in a log never decrease, and none is later than that of its owner.
(define-fun is-sorted ((l Log) (t Int)) Bool
  (and (<= 0 (last l)) (= (term-at l 0) 0) (= (command-at l 0) 0)
       (forall ((i Index)) (=> (<= 0 i (last l)) (<= (term-at l i) t)))
       (forall ((i Index) (j Index)) (=> (<= 0 i j (last l)) (<= (term-at l i) (term-at l j))))))
(define-fun invariant.sorted-logs ((w World)) Bool
  (and (forall ((n Server)) (is-sorted (log-of w n) (term (server w n))))
       (forall ((t Int)) (=> (elected w t) (is-sorted (leader-log w t) t)))))

; Log Matching: up to any entry, a log equals that of the leader which created the entry.
(define-fun follows-leaders ((w World) (l Log)) Bool
  (and (forall ((i Index)) (=> (<= 1 i (last l)) (elected w (term-at l i))))
       (forall ((i Index) (t Int))
         (! (=> (and (< 0 i) (has l i t)) (and (<= i (last (leader-log w t))) (same-in l (leader-log w t) 0 i)))
            :pattern ((term-at l i) (elected w t))))))
(define-fun invariant.log-matching ((w World)) Bool
  (and (forall ((n Server)) (follows-leaders w (log-of w n)))
       (forall ((t Int)) (=> (elected w t) (follows-leaders w (leader-log w t))))))

(define-fun invariant.appends ((w World)) Bool
  (forall ((m Message))
    (=> (carries w m append)
        (let ((t (term-of m)))
          (and (elected w t) (<= (index m) (top w (relayed w t)))
               (<= 0 (previous m) (last (entries m)) (last (leader-log w t)))
               (same-in (entries m) (leader-log w t) (previous m) (last (entries m))))))))

(define-fun invariant.acks ((w World)) Bool
  (and (forall ((v Server) (t Int))
         (and (<= 0 (acked w v t))
              (=> (< 0 (acked w v t))
                  (and (elected w t) (<= t (term (server w v))) (<= (acked w v t) (last (leader-log w t)))))))
       (forall ((m Message)) (=> (carries w m ack) (<= (index m) (acked w (from m) (term-of m)))))
       (forall ((n Server) (v Server))
         (=> (= (role (server w n)) leader) (<= (matched (server w n) v) (acked w v (term (server w n))))))))

; An election used the latest configuration among the entries of earlier terms.
(define-fun is-older ((l Log) (n Index) (u Int)) Bool
  (and (<= n (last l)) (forall ((i Index)) (=> (<= 0 i (last l)) (= (<= i n) (< (term-at l i) u))))))
(define-fun invariant.elections ((w World)) Bool
  (and (forall ((n Server))
         (=> (= (role (server w n)) candidate) (is-older (log-of w n) (last (log-of w n)) (term (server w n)))))
       (forall ((u Int)) (=> (elected w u) (is-older (leader-log w u) (inherited w u) u)))
       (forall ((u Int))
         (=> (elected w u)
             (and (is-latest (leader-log w u) (elected-under w u) (inherited w u))
                  (is-quorum (command-at (leader-log w u) (elected-under w u)) (electors w u)))))))

; `dropped` has the meaning that its declaration states.
(define-fun invariant.drops ((w World)) Bool
  (and (forall ((t Int) (i Index))
         (! (let ((u (dropped w t i)))
              (or (= u 0) (and (< 0 t u) (elected w u) (=> (< 0 i) (not (has (leader-log w u) i t))))))
            :pattern ((dropped w t i))))
       (forall ((t Int) (i Index) (u Int))
         (! (=> (and (< 0 t u) (< 0 i) (elected w u)) (or (has (leader-log w u) i t) (is-dropped w t i u)))
            :pattern ((dropped w t i) (elected w u))))))

; The leader of term t created entry i, v has acknowledged it, and all leaders up to term u have it.
(define-fun is-created ((w World) (t Int) (i Index)) Bool (and (elected w t) (< 0 i) (has (leader-log w t) i t)))
(define-fun vouches ((w World) (v Server) (t Int) (i Index) (u Int)) Bool
  (and (is-created w t i) (<= i (acked w v t)) (not (is-dropped w t i u))))

; Such an entry stays with v, so that any candidate or leader with its vote has it.
(define-fun invariant.retention ((w World)) Bool
  (forall ((t Int) (i Index) (v Server))
    (! (=> (vouches w v t i (term (server w v))) (has (log-of w v) i t))
       :pattern ((dropped w t i) (acked w v t)))))
(define-fun invariant.informed-candidates ((w World)) Bool
  (forall ((t Int) (i Index) (v Server) (u Int) (c Server))
    (! (=> (and (vouches w v t i u) (< t u) (ballot w v u c) (is-in w c candidate u)) (has (log-of w c) i t))
       :pattern ((dropped w t i) (acked w v t) (ballot w v u c)))))
(define-fun invariant.informed-leaders ((w World)) Bool
  (forall ((t Int) (i Index) (v Server) (u Int))
    (! (=> (and (vouches w v t i (- u 1)) (< t u) (elected w u) (member v (electors w u)))
           (has (leader-log w u) i t))
       :pattern ((dropped w t i) (acked w v t) (electors w u)))))

; A commit was counted in the configuration of its time, and a change follows a commit of its term.
(define-fun invariant.tallies ((w World)) Bool
  (and (forall ((t Int) (i Index))
         (! (=> (tallied w t i)
                (and (is-created w t i) (<= i (top w t))
                     (forall ((v Server)) (=> (member v (ackers w t i)) (<= i (acked w v t))))))
            :pattern ((tallied w t i))))
       (forall ((t Int) (i Index))
         (! (let ((l (leader-log w t)) (k (tallied-under w t i)))
              (=> (tallied w t i)
                  (and (<= k (last l)) (is-latest l k (larger k i)) (is-quorum (command-at l k) (ackers w t i))
                       (=> (= (term-at l k) t) (< (base w t k) i)))))
            :pattern ((tallied w t i))))))
(define-fun follows-commit ((w World) (l Log) (t Int) (k Index)) Bool
  (let ((b (base w t k)) (p (parent w t k)))
    (and (tallied w t b) (<= p b) (< 0 b k) (= (term-at l b) t)
         (is-latest l p (- k 1)) (is-near (command-at l p) (command-at l k)))))
(define-fun invariant.changes ((w World)) Bool
  (forall ((t Int) (k Index))
    (! (=> (and (is-created w t k) (is-change (leader-log w t) k)) (follows-commit w (leader-log w t) t k))
       :pattern ((base w t k)) :pattern ((parent w t k)))))

; Leader Completeness: a leader has every commit of earlier terms, and so has a candidate that can win.
(define-fun can-win ((w World) (c Server) (m Index) (q Servers)) Bool
  (and (= (role (server w c)) candidate)
       (is-latest (log-of w c) m (last (log-of w c))) (is-quorum (command-at (log-of w c) m) q)
       (forall ((v Server)) (=> (member v q) (ballot w v (term (server w c)) c)))))
(define-fun precedes ((w World) (t Int) (i Index) (u Int)) Bool (and (tallied w t i) (< 0 i) (< 0 t u)))
(define-fun leaders-are-complete ((w World)) Bool
  (forall ((t Int) (i Index) (u Int))
    (! (=> (and (elected w u) (precedes w t i u)) (has (leader-log w u) i t))
       :pattern ((tallied w t i) (elected w u)))))
(define-fun candidates-are-complete ((w World)) Bool
  (forall ((t Int) (i Index) (c Server) (m Index) (q Servers))
    (! (=> (and (can-win w c m q) (precedes w t i (term (server w c)))) (has (log-of w c) i t))
       :pattern ((tallied w t i) (is-quorum (command-at (log-of w c) m) q)))))
(define-fun invariant.completeness ((w World)) Bool (and (leaders-are-complete w) (candidates-are-complete w)))

(define-fun invariant.majorities ((w World)) Bool
  (forall ((t Int))
    (and (<= 0 (top w t))
         (=> (< 0 (top w t)) (and (is-created w t (top w t)) (tallied w t (top w t))))
         (=> (elected w t) (<= (relayed w t) t)))))
(define-fun invariant.later-leaders ((w World)) Bool
  (forall ((t Int) (u Int))
    (=> (and (< 0 (top w t)) (<= t u) (elected w u))
        (and (<= (top w t) (last (leader-log w u))) (same-in (leader-log w t) (leader-log w u) 0 (top w t))))))

(define-fun invariant.commits ((w World)) Bool
  (and (forall ((n Server))
         (let ((s (server w n)) (t (source w n)))
           (and (<= t (term s)) (<= 0 (commit s) (last (log s))) (<= (commit s) (top w t))
                (=> (= (role s) leader) (<= (top w (term s)) (commit s))))))
       (forall ((n Server))
         (=> (< 0 (commit (server w n)))
             (same-in (log-of w n) (leader-log w (source w n)) 0 (commit (server w n)))))))

; State Machine Safety: whatever any leader has committed is a prefix of the one committed log.
(define-fun invariant.decisions ((w World)) Bool
  (and (<= 0 (decided w) (top w (frontier w)))
       (forall ((t Int)) (<= (top w t) (decided w)))
       (forall ((t Int) (i Index))
         (! (=> (and (< 0 i) (<= i (top w t))) (= (decision w i) (outcome (leader-log w t) i)))
            :pattern ((decision w i) (top w t))))))

; The history has exactly the grants of the committed log, and a token is the index of its entry.
(define-fun invariant.history ((w World)) Bool
  (forall ((r Request) (i Index))
    (= (granted w r i) (and (<= 1 i (decided w)) (is-grant (decision w i)) (= (grantee (decision w i)) r)))))
