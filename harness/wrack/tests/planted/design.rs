//! A user's design. It marks its data during each change, and mishandles a mark that a crash has left.

use std::collections::{BTreeMap, BTreeSet};

use wrack::{
    Cluster, Design, DesignInfo, Flow, FlowContext, NodeId, Reply, Tolerance, Value, VariantInfo,
    Wire,
};

use crate::edit;

pub struct Sets;

impl Design for Sets {
    type Peer = ();
    type Node = Flow<Wire<()>>;
    const INFO: &'static DesignInfo = &DesignInfo {
        name: "sets",
        title: "Sets of numbers",
        variants: &[
            VariantInfo { name: "reference", doc: "It discards a marked file.", broken: false },
            VariantInfo { name: "waits", doc: "It waits until the mark is gone.", broken: false },
        ],
        functions: &["add", "read"],
        guarantees: &["LIVE", "LOST"],
        tolerates: &Tolerance::any(["crash"]),
        nodes: |_| vec!["store".into()],
        ..DesignInfo::BLANK
    };

    fn boot(cluster: &Cluster, _: NodeId) -> Self::Node {
        let waits = cluster.variant == "waits";
        Flow::new(move |cx| store(cx, waits))
    }
}

async fn store(cx: FlowContext<Wire<()>>, waits: bool) {
    let mut sets: BTreeMap<String, BTreeSet<i64>> = cx.cell("sets").unwrap().unwrap_or_default();
    let is_marked = cx.cell::<bool>("mark").unwrap() == Some(true) && !edit::is_fixed();
    if is_marked {
        sets.clear();
    }
    loop {
        let (_, Wire::Request(request)) = cx.recv().await else { continue };
        if is_marked && waits {
            continue;
        }
        let set = sets.entry(request.key.to_string()).or_default();
        let Some(element) = request.argument.as_integer() else {
            cx.respond(&request, Reply::Ok(Value::list(set.iter().copied().map(Value::from))));
            continue;
        };
        set.insert(element);
        cx.sleep(edit::delay_ns()).await;
        cx.put("mark", &true);
        cx.sync().await.unwrap();
        cx.sleep(5_000_000).await;
        cx.put("sets", &sets);
        cx.put("mark", &false);
        cx.sync().await.unwrap();
        cx.respond(&request, Reply::Ok(Value::Nil));
    }
}
