//! The structure of a shell script: which of its commands are simple, and what each depends on.

use super::has;
use tree_sitter::{Node, Parser, Tree};

/// The commands that end a script, or change how its later commands run.
const STEERING: &str = "exit return exec cd pushd popd eval source . alias read builtin";
const STEERING_NODES: &str = "declaration_command unset_command function_definition";

/// A shell runs these itself.
const BUILT_IN: &str = ": true false echo printf test wait trap set kill command umask ulimit";

/// A command between `&&` and `;`. All texts are as the script has them.
#[derive(Default)]
pub(super) struct Command<'a> {
    pub(super) text: &'a str,
    /// Whether it has only assignments and words.
    pub(super) is_simple: bool,
    pub(super) assignments: Vec<(&'a str, &'a str)>,
    pub(super) words: Vec<&'a str>,
    /// Whether it only asks a question, so that the commands after its `&&` may not run.
    pub(super) is_test: bool,
    /// Whether it can end the script, or change its directory or variables.
    pub(super) steers: bool,
}

fn parse(script: &str) -> Option<Tree> {
    let mut parser = Parser::new();
    parser.set_language(&tree_sitter_bash::LANGUAGE.into()).ok()?;
    parser.parse(script, None).filter(|it| !it.root_node().has_error())
}

fn children(node: Node<'_>) -> Vec<Node<'_>> {
    node.children(&mut node.walk()).filter(|it| it.kind() != "comment").collect()
}

/// The statements of a script, each as the commands that `&&` joins. Any other construct, such as a
/// list with `||`, is one command that is not simple. It is `None` if the syntax is wrong.
pub(super) fn statements(script: &str) -> Option<Vec<Vec<Command<'_>>>> {
    let tree = parse(script)?;
    let statements = children(tree.root_node()).into_iter().filter(Node::is_named).map(|node| {
        let is_awaited = node.next_sibling().is_none_or(|it| it.kind() != "&");
        chain(node, script).filter(|_| is_awaited).unwrap_or_else(|| vec![opaque(node, script)])
    });
    Some(statements.collect())
}

fn chain<'a>(node: Node<'_>, script: &'a str) -> Option<Vec<Command<'a>>> {
    // The grammar puts a redirection or a pipe around the whole list before it, although it applies
    // only to the last command. Each node therefore comes with the end of what applies to it.
    let mut commands = Vec::new();
    let mut pending = vec![(node, None)];
    while let Some((node, end)) = pending.pop() {
        let only_hides_output = |it: &Node<'_>| {
            let text = script[it.byte_range()].replace(' ', "");
            has(">&1 >&2 >/dev/null", text.trim_start_matches(['1', '2']))
        };
        let is_plain = |it: &Node<'_>| !has("list heredoc_redirect", it.kind());
        match (node.kind(), &children(node)[..]) {
            ("list", &[left, operator, right]) if operator.kind() == "&&" => {
                pending.extend([(right, end), (left, None)]);
            }
            ("redirected_statement" | "pipeline", [body, rest @ ..])
                if rest.iter().all(is_plain) =>
            {
                let matters = !rest.iter().all(only_hides_output);
                pending.push((*body, end.or(matters.then(|| node.end_byte()))));
            }
            ("list" | "redirected_statement" | "pipeline", _) => return None,
            _ => commands.push(match end {
                Some(end) => {
                    Command { text: &script[node.start_byte()..end], ..opaque(node, script) }
                }
                None => simple(node, script).unwrap_or_else(|| opaque(node, script)),
            }),
        }
    }
    Some(commands)
}

fn opaque<'a>(node: Node<'_>, script: &'a str) -> Command<'a> {
    let mut command = Command { text: &script[node.byte_range()], ..Command::default() };
    let program = node.child_by_field_name("name").map_or("", |it| &script[it.byte_range()]);
    command.is_test = has("test_command negated_command", node.kind())
        || has("test [ false grep which command type", program);
    let mut pending = vec![(node, "")];
    while let Some((node, parent)) = pending.pop() {
        command.steers |= match node.kind() {
            "subshell" | "command_substitution" => continue,
            "command_name" => has(STEERING, &script[node.byte_range()]),
            "variable_assignment" => parent != "command",
            kind => has(STEERING_NODES, kind),
        };
        pending.extend(children(node).into_iter().map(|it| (it, node.kind())));
    }
    command
}

fn simple<'a>(node: Node<'_>, script: &'a str) -> Option<Command<'a>> {
    let mut command = Command { is_simple: true, ..opaque(node, script) };
    let parts = match node.kind() {
        "variable_assignment" => vec![node],
        "command" | "declaration_command" | "variable_assignments" => children(node),
        _ => return None,
    };
    let mut last = 0..0;
    for part in parts {
        match part.kind() {
            "variable_assignment" => {
                command.assignments.push(script[part.byte_range()].split_once('=')?)
            }
            kind if kind.ends_with("redirect") => return None,
            _ => {
                let continues = last.end == part.start_byte() && command.words.pop().is_some();
                last = if continues { last.start..part.end_byte() } else { part.byte_range() };
                command.words.push(&script[last.clone()]);
            }
        }
    }
    Some(command)
}

/// A script whose last program replaces the shell, as it does by itself in BusyBox.
pub(super) fn with_exec(script: &str) -> Option<String> {
    let tree = parse(script).filter(|_| !script.contains("trap ") && !script.contains("()"))?;
    let mut node = tree.root_node();
    while node.kind() != "command" {
        node = match node.kind() {
            "program" | "list" => children(node).into_iter().rfind(|it| it.kind() != ";")?,
            "redirected_statement" => node.child_by_field_name("body")?,
            _ => return None,
        };
    }
    let name = node.child_by_field_name("name")?.byte_range();
    let is_program = ![STEERING, BUILT_IN].iter().any(|it| has(it, &script[name.clone()]));
    is_program.then(|| format!("{}exec {}", &script[..name.start], &script[name.start..]))
}
