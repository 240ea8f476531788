//! OVER: no item is sold more often than it is in stock.
//!
//! Valid: of 3 pieces, 3 are sold, and the last customer is refused.
//! ```text
//! p1  |- buy 2 = true -|
//! p2                      |- buy 1 = true -|
//! p3                         |- buy 1 = false -|
//! ```
//! Invalid, because two regions sold the last piece:
//! ```text
//! p1  |- buy 2 = true -|
//! p2                      |- buy 1 = true -|
//! p3                         |- buy 1 = true -|
//! ```
//! An order counts from when its client was told, or from when it took effect, such as by a payment. So an order whose
//! client received no answer counts, too, if the design records effects. Nothing returns to the stock.
//!
//! Source: the invariants of Balegas et al., "Putting Consistency Back into Eventual Consistency", EuroSys 2015.

use std::collections::BTreeMap;

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo, ParameterKind};
use wrack_history::duration::seconds;
use wrack_history::{Anomaly, Conflict, Exhibit, Judgement, Operation, Settings, Value};

use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::anomaly::anomaly_of;
use crate::support::effects::by_operation;
use crate::support::tally::KeepFirst;
use crate::{Evidence, Guarantee, Judge, doubted};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "OVER",
        name: "no oversell",
        doc: "At every moment, the confirmed orders of an item need no more pieces than there are.\n\n\
              An order is confirmed when its client is told so, or when it takes effect: its \
              customer has paid. The stock is `stock` if it is set, else the initial value. If demand never exceeded the stock of any item, the result is unknown, because nothing could \
              have gone wrong.\n\n\
              Typical causes of a violation: the stock is checked on a replica that lags; two \
              regions sell from a counter that they merge later; a reservation runs out while its \
              customer pays.",
        parameters: &[ParameterInfo::optional(
            "stock",
            ParameterKind::Integer { min: 0, max: i64::MAX },
            "Pieces of each item.",
        )],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let Some(stock) = settings.integer("stock").or(evidence.initial.as_integer()) else {
        return doubted(judgement, "the stock is not known");
    };
    let stock = i128::from(stock);
    judgement.bound = Some(format!("{stock} units of each item"));
    let effects = by_operation(evidence.lasting_effects());
    let effect_ns = |one: &Operation| effects.get(&one.id)?.iter().map(|effect| effect.ns).min();
    let (mut is_short, mut most) = (false, 0);
    for operations in evidence.by_key().values() {
        let orders = operations.iter().filter(|one| one.function == "buy");
        is_short |= orders.clone().map(|one| pieces(one)).sum::<i128>() > stock;
        let mut confirmed = BTreeMap::new();
        for order in orders {
            let told_ns = is_told(order).then_some(order.complete.ns);
            if let Some(ns) = told_ns.into_iter().chain(effect_ns(order)).min() {
                confirmed.insert((ns, order.id), *order);
            }
        }
        judgement.examine("confirmed orders", confirmed.len() as u64);
        let confirmation = |ns: u64, order: &Operation| {
            let effect =
                effects.get(&order.id).into_iter().flatten().find(|effect| effect.ns == ns);
            effect.map_or_else(|| order.into(), |effect| Exhibit::from(*effect))
        };
        let mut previous = None;
        let mut sold = 0;
        for ((ns, _), order) in confirmed {
            let before = sold;
            sold += pieces(order);
            if sold > stock {
                judgement.census.note_operation(order.id);
            }
            if before <= stock && sold > stock {
                let (what, at) = (request(order), seconds(ns));
                let why = Wording::new(
                    "Oversold",
                    format!(
                        "{what} was confirmed at {at}, when {before} of the {stock} in stock \
                         had already been sold"
                    ),
                );
                let last_sale = previous.map(|(ns, order)| confirmation(ns, order));
                let conflict = Conflict::new(confirmation(ns, order), last_sale);
                judgement
                    .keep_first(Anomaly { at_ns: Some(ns), ..anomaly_of(order, why) }, conflict);
            }
            previous = Some((ns, order));
        }
        most = most.max(sold);
    }
    judgement.observed = Some(format!("at most {most} units of an item sold"));
    if !is_short {
        judgement.doubt("demand never exceeded the stock of any item");
    }
    judgement
}

fn is_told(order: &Operation) -> bool {
    order.is_ok() && order.result != Value::Bool(false)
}

fn pieces(order: &Operation) -> i128 {
    order.argument.as_integer().map_or(1, i128::from)
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings};

    use super::GUARANTEE;
    use crate::support::story::{Case, effects};

    const HISTORY: &str = "p1 buy k 2 10..20 true
                           p2 buy k 1 30..40 true
                           p3 buy k 1 35..50 false
                           p4 buy k 1 36..?";

    fn case(history: &str) -> Case<'_> {
        GUARANTEE.on("stock", history).initial(3.into())
    }

    #[test]
    fn a_stock_that_is_sold_once_is_valid() {
        case(HISTORY).accepts();
        case(HISTORY).facts(effects("k", &[(0, 2, 1), (1, 1, 2)])).accepts();
    }

    #[test]
    fn a_piece_that_is_sold_twice_is_an_anomaly() {
        case(&HISTORY.replace("50 false", "50 true")).rejects(
            "Oversold: buy(1) on k was confirmed at 0.050 s, when 3 of the 3 in stock had already \
             been sold",
        );
        let stock = Settings::default().with("stock", Setting::Integer(2));
        case(HISTORY).settings(stock).rejects(
            "Oversold: buy(1) on k was confirmed at 0.040 s, when 2 of the 2 in stock had already \
             been sold",
        );
    }

    #[test]
    fn an_order_that_took_effect_counts_without_an_answer() {
        case(HISTORY).facts(effects("k", &[(0, 2, 1), (1, 1, 2), (3, 1, 3)])).rejects(
            "Oversold: buy(1) on k was confirmed at 0.000 s, when 3 of the 3 in stock had already \
             been sold",
        );
    }

    #[test]
    fn too_few_orders_prove_nothing() {
        case("p1 buy k 3 10..20 true").doubts("demand never exceeded the stock of any item");
        GUARANTEE.on("stock", HISTORY).doubts("the stock is not known");
    }
}
