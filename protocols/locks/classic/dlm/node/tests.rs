//! Tests of a single node that may not yet use what it is granted.

use super::*;

const LOCK: LockId = LockId(1);

/// Returns a node that is the master of [`LOCK`], and that no other has answered yet.
fn unconfirmed(rules: Dlm) -> DlmNode {
    let rules = Dlm { dead_after: Duration::from_secs(5), ..rules };
    let mut node = DlmNode::new(rules, ClientId(1), 3, &LastView(0));
    step(&mut node, Input::Started(Incarnation(1)));
    node
}

fn step(node: &mut DlmNode, input: InputOf<DlmNode>) {
    node.step(input, &mut Effects::<DlmNode>::default());
}

/// Otherwise it would be granted the lock, be told that it is in somebody's way, give it up, and so on for ever: within one
/// step, for it is its own master.
#[test]
fn a_lock_that_may_not_be_used_is_not_asked_for() {
    let mut node = unconfirmed(Dlm { quecvt: false, ..Dlm::default() });
    step(&mut node, Input::Command(Command::Acquire { locks: LOCK.into() }));
    let claim = &node.claims()[&LOCK];
    assert_eq!((claim.held, claim.asked, claim.wanted), (None, None, Some(Mode::Exclusive)));
    // Once another has answered, most of the three are there.
    let alive = DlmMessage { view: DlmView::default(), body: DlmBody::Alive(1) };
    step(&mut node, Input::Message { from: ClientId(2).into(), body: alive });
    assert!(node.claims()[&LOCK].used);
}

/// Two nodes that cannot hear each other begin views of the same number. The later one may know nothing of the tokens of the
/// other: the value block goes with the last lock.
#[test]
fn tokens_grow_from_view_to_view_whoever_began_it() {
    let view = |number, founder: u32| {
        let founder = Some(Owner::first(ClientId(founder)));
        DlmView { number, founder, absent: BTreeSet::new() }
    };
    let views = [DlmView::default(), view(1, 1), view(1, 3), view(2, 1), view(2, 2)];
    assert!(views.is_sorted());
    let first = views.map(|view| {
        let mut node = DlmNode::new(Dlm::default(), ClientId(1), 3, &LastView(0));
        node.view = view;
        node.first_token()
    });
    assert!(first.windows(2).all(|two| two[1] - two[0] >= TOKENS_OF_A_VIEW), "{first:?}");
}
