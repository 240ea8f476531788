//! Rewrites the source of the reference designs, so that each condition and statement can be switched to a
//! [`mutant`](wrack_sim::flaw::mutant). Line numbers stay as they are.

use std::error::Error;
use std::fs;
use std::ops::Range;
use std::path::Path;

use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, Item, Lit, Stmt, Token};

use crate::variants::entries;

const MODULE: &str = "wrack_sim::flaw::mutant";

/// These methods report to Wrack. A mutant in them would be a bug in a design's facts, and not in the design.
const REPORTS: [&str; 17] = [
    "agree_on",
    "always",
    "claim",
    "count",
    "dequeued",
    "effect",
    "failpoint",
    "log",
    "mark_flaw",
    "mark_flaw_if",
    "mark_flaws",
    "note",
    "queued",
    "role",
    "sometimes",
    "touched",
    "unclaim",
];

/// Plants mutants in all Rust files below a directory, and returns their number.
///
/// Errors: a file cannot be read, parsed or written, or has mutants already.
pub fn plant(directory: &Path) -> Result<u32, Box<dyn Error>> {
    let mut count = 0;
    let mut pending = entries(directory);
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            pending.extend(entries(&path));
            continue;
        }
        if path.extension().is_none_or(|extension| extension != "rs") || path.ends_with("tests.rs")
        {
            continue;
        }
        let source = fs::read_to_string(&path)?;
        if source.contains(MODULE) {
            return Err(format!("{} has mutants already", path.display()).into());
        }
        let planted = rewrite(&source, &mut count);
        fs::write(&path, planted.map_err(|error| format!("{}: {error}", path.display()))?)?;
    }
    Ok(count)
}

/// The mutants of this file get the numbers from `next_id` on.
fn rewrite(source: &str, next_id: &mut u32) -> syn::Result<String> {
    let mut planter = Planter { source, next_id, edits: Vec::new() };
    planter.visit_file(&syn::parse_file(source)?);
    // The sort is stable, so edits at one position stay in the order of their nesting.
    planter.edits.sort_by_key(|edit| edit.range.start);
    let mut planted = String::new();
    let mut copied = 0;
    for Edit { range, text } in planter.edits {
        planted += &source[copied..range.start];
        planted += &text;
        copied = range.end;
    }
    Ok(planted + &source[copied..])
}

struct Edit {
    range: Range<usize>,
    text: String,
}

struct Planter<'a> {
    source: &'a str,
    next_id: &'a mut u32,
    edits: Vec<Edit>,
}

impl Planter<'_> {
    fn take_ids(&mut self, count: u32) -> u32 {
        *self.next_id += count;
        *self.next_id - count
    }

    fn replace(&mut self, range: Range<usize>, text: impl Into<String>) {
        self.edits.push(Edit { range, text: text.into() });
    }

    fn before(&mut self, code: &impl Spanned, text: String) {
        let start = code.span().byte_range().start;
        self.replace(start..start, text);
    }

    fn after(&mut self, code: &impl Spanned, text: impl Into<String>) {
        let end = code.span().byte_range().end;
        self.replace(end..end, text);
    }

    /// Whether code chooses between variants. A mutant there would only turn on a bug that Wrack knows.
    fn names_variant(&self, code: &impl Spanned) -> bool {
        self.source[code.span().byte_range()].to_lowercase().contains("variant")
    }

    /// Visits an expression that is known to be a `bool`.
    fn visit_condition(&mut self, condition: &Expr) {
        match condition {
            Expr::Binary(both) if matches!(both.op, BinOp::And(_) | BinOp::Or(_)) => {
                self.visit_condition(&both.left);
                self.visit_condition(&both.right);
            }
            Expr::Let(_) | Expr::Lit(_) => visit::visit_expr(self, condition),
            _ if self.names_variant(condition) => {}
            _ => {
                let id = self.take_ids(2);
                self.before(condition, format!("{MODULE}::condition({id}, "));
                self.visit_comparison(condition);
                self.after(condition, ")");
            }
        }
    }

    fn visit_comparison(&mut self, expression: &Expr) {
        let Expr::Binary(comparison) = expression else {
            return visit::visit_expr(self, expression);
        };
        let method = match comparison.op {
            BinOp::Lt(_) => "lt",
            BinOp::Le(_) => "le",
            BinOp::Gt(_) => "gt",
            BinOp::Ge(_) => "ge",
            _ => return visit::visit_expr(self, expression),
        };
        let id = self.take_ids(1);
        self.before(comparison, format!("{MODULE}::boundary({id}, &("));
        self.visit_expr(&comparison.left);
        self.replace(comparison.op.span().byte_range(), "), &(");
        self.visit_expr(&comparison.right);
        self.after(comparison, format!("), PartialOrd::{method})"));
    }

    fn count_iterations(&mut self, body: &Block) {
        self.after(&body.brace_token.span.open(), format!(" {MODULE}::iterate();"));
    }
}

impl Visit<'_> for Planter<'_> {
    fn visit_item(&mut self, item: &Item) {
        match item {
            Item::Fn(function) if function.sig.constness.is_none() => visit::visit_item(self, item),
            Item::Impl(_) => visit::visit_item(self, item),
            _ => {}
        }
    }

    fn visit_impl_item(&mut self, item: &syn::ImplItem) {
        if matches!(item, syn::ImplItem::Fn(method) if method.sig.constness.is_none()) {
            visit::visit_impl_item(self, item);
        }
    }

    fn visit_type(&mut self, _: &syn::Type) {}

    fn visit_macro(&mut self, call: &syn::Macro) {
        let arguments = call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated);
        if let Ok(arguments) = arguments
            && call.path.is_ident("join")
        {
            arguments.iter().for_each(|argument| self.visit_expr(argument));
        }
    }

    fn visit_stmt(&mut self, statement: &Stmt) {
        if !matches!(statement, Stmt::Expr(expression, Some(_)) if can_be_skipped(expression)) {
            return visit::visit_stmt(self, statement);
        }
        let id = self.take_ids(1);
        self.before(statement, format!("if !{MODULE}::is_skipped({id}) {{ "));
        visit::visit_stmt(self, statement);
        self.after(statement, " }");
    }

    fn visit_expr(&mut self, expression: &Expr) {
        match expression {
            _ if is_report(expression) => {}
            Expr::If(branch) => {
                self.visit_condition(&branch.cond);
                self.visit_block(&branch.then_branch);
                branch.else_branch.iter().for_each(|(_, other)| self.visit_expr(other));
            }
            Expr::Loop(repeated) => {
                self.count_iterations(&repeated.body);
                self.visit_block(&repeated.body);
            }
            Expr::While(repeated) => {
                self.visit_expr(&repeated.cond);
                self.count_iterations(&repeated.body);
                self.visit_block(&repeated.body);
            }
            Expr::Binary(binary) if gives_bool(binary.op) => self.visit_condition(expression),
            Expr::Binary(sum) if is_step_of_one(sum) => {
                self.visit_expr(&sum.left);
                let id = self.take_ids(1);
                let one = format!("(if {MODULE}::is_off_by_one({id}) {{ 0 }} else {{ 1 }})");
                self.replace(sum.right.span().byte_range(), one);
            }
            Expr::Repeat(array) => self.visit_expr(&array.expr),
            _ => visit::visit_expr(self, expression),
        }
    }
}

fn gives_bool(operator: BinOp) -> bool {
    use BinOp::{And, Eq, Ge, Gt, Le, Lt, Ne, Or};
    matches!(operator, And(_) | Or(_) | Eq(_) | Ne(_) | Lt(_) | Le(_) | Gt(_) | Ge(_))
}

fn is_step_of_one(sum: &syn::ExprBinary) -> bool {
    let Expr::Lit(syn::ExprLit { lit: Lit::Int(number), .. }) = &*sum.right else { return false };
    number.base10_digits() == "1" && matches!(sum.op, BinOp::Add(_) | BinOp::Sub(_))
}

fn is_report(expression: &Expr) -> bool {
    matches!(expression, Expr::MethodCall(call) if REPORTS.iter().any(|name| call.method == name))
}

/// Whether a statement is an assignment or a call, without which the code still compiles.
fn can_be_skipped(expression: &Expr) -> bool {
    match expression {
        Expr::Await(waiting) => can_be_skipped(&waiting.base),
        Expr::Try(fallible) => can_be_skipped(&fallible.expr),
        // The old value of a local variable may have been moved.
        Expr::Assign(assignment) => !is_local(&assignment.left),
        Expr::Binary(_) | Expr::Call(_) => true,
        Expr::MethodCall(_) => !is_report(expression),
        _ => false,
    }
}

/// Whether a place is a local variable or one of its fields.
fn is_local(place: &Expr) -> bool {
    match place {
        Expr::Field(field) => is_local(&field.base),
        Expr::Path(variable) => !variable.path.is_ident("self"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::{MODULE, rewrite};

    fn check(body: &str, expected: &str) {
        let planted = rewrite(&format!("fn f() {{ {body} }}"), &mut 0).unwrap();
        syn::parse_file(&planted).unwrap();
        assert_eq!(planted.replace(&format!("{MODULE}::"), ""), format!("fn f() {{ {expected} }}"));
    }

    #[test]
    fn conditions_statements_and_steps_of_one_get_a_switch() {
        check("if a && !b { return; }", "if condition(0, a) && condition(2, !b) { return; }");
        check("a < b", "condition(0, boundary(2, &(a ), &( b), PartialOrd::lt))");
        check(
            "self.x = y + 1;",
            "if !is_skipped(0) { self.x = y + (if is_off_by_one(1) { 0 } else { 1 }); }",
        );
        check(
            "join!(async { go().await?; })",
            "join!(async { if !is_skipped(0) { go().await?; } })",
        );
        check("loop { break }", "loop { iterate(); break }");
    }

    #[test]
    fn local_variables_facts_and_the_choice_of_a_variant_stay_as_they_are() {
        for body in
            ["local.x = y;", "node.note(a == b);", "if rules.variant == Variant::Lost { return; }"]
        {
            check(body, body);
        }
    }
}
