//! `locklab real --list`: lists adapters and servers, and which are installed.

use locklab_formats::tables::painted;
use locklab_real::{Site, adapters, recipes, scenarios};
use locklab_text::terminal::{Terminal, TextStyle};

/// Tables of adapters and servers.
pub(super) fn listed(site: &Site, terminal: &Terminal) -> String {
    let row = |name: &str, about: &str, missing: Option<String>| {
        let (paint, said) = match missing {
            None => (TextStyle::Good, "installed".to_owned()),
            Some(why) => (TextStyle::Dim, why),
        };
        vec![
            (TextStyle::Bold, name.to_owned()),
            (TextStyle::Plain, about.to_owned()),
            (paint, said),
        ]
    };
    let heads = |what: &str| [what, "", ""].map(str::to_owned);
    let all = adapters();
    let all = all.iter().map(|adapter| {
        let about = format!("{}; on {}", adapter.about.about, adapter.about.servers.join(", "));
        row(&adapter.about.name, &about, site.why_not(adapter))
    });
    let page = painted(terminal, heads("adapter"), all);
    let all = recipes();
    let all = all.iter().map(|recipe| row(&recipe.name, &recipe.about, recipe.why_not()));
    let page = page + "\n" + &painted(terminal, heads("servers"), all);
    let all = scenarios();
    let all = all.iter().map(|scenario| {
        let about = scenario.about.split_whitespace().collect::<Vec<_>>().join(" ");
        vec![(TextStyle::Bold, scenario.name.clone()), (TextStyle::Plain, about)]
    });
    let heads = ["scenario", "in addition to those in `list scenarios`"].map(str::to_owned);
    page + "\n" + &painted(terminal, heads, all)
}
