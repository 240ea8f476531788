//! Faults that send a control to nodes, like an operator, a deployment or a load generator.

use wrack_history::catalogue::{
    DefaultSetting, FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind,
};
use wrack_history::{ScheduledFault, Setting, Settings, Target};
use wrack_sim::{Control, NodeId};

use crate::context::{FaultContext, Injected, NoTarget};
use crate::{FaultBehaviour, FaultEntry};

pub(crate) const TARGET: ParameterInfo = ParameterInfo::new(
    "target",
    ParameterKind::Target,
    DefaultSetting::All,
    "Nodes that it affects.",
);

/// The setting with the name of a fault that the description of a running system defines.
pub const DESCRIBED: &str = "described";

/// The entry of such a fault: a control with its name, which lasts if it has a duration. Its memory is never freed.
pub(crate) fn described(entry: &ScheduledFault) -> &'static FaultEntry {
    let build = |settings: &Settings| -> Box<dyn FaultBehaviour> {
        let Some(Setting::Choice(name)) = settings.0.get(DESCRIBED) else {
            panic!("the reader of scenarios has checked the fault")
        };
        Box::new(OnControl::new(name.to_string().leak(), settings, "at".into()))
    };
    let info = FaultInfo {
        name: entry.fault.kind.to_string().leak(),
        code: "",
        doc: "",
        parameters: &[TARGET],
        effect: "members",
        lasts: if entry.lasts_ns.is_some() { Lasting::For } else { Lasting::Instant },
        needs: Needs::Nothing,
    };
    Box::leak(Box::new(FaultEntry { info: Box::leak(Box::new(info)), build }))
}

/// A fault that sends one control to some nodes. Its settings, except `target`, are passed on.
pub(crate) struct OnControl {
    target: Target,
    control: Control,
    /// Interval at which it sends the control again, in nanoseconds.
    again_ns: Option<u64>,
    /// Description of the control, to which the names of the nodes are appended.
    what: String,
    nodes: Vec<NodeId>,
}

impl OnControl {
    /// Sends the control that the design calls `name`, once.
    pub fn new(name: &'static str, settings: &Settings, what: String) -> Self {
        let mut asked = settings.clone();
        asked.0.remove("target");
        Self {
            target: settings.target("target").expect("`target` has a default"),
            control: Control { name, settings: asked, is_over: false },
            again_ns: None,
            what,
            nodes: Vec::new(),
        }
    }

    /// Repeats the control at this interval.
    pub fn every(mut self, ns: u64) -> Self {
        self.again_ns = Some(ns);
        self
    }

    fn send(&self, context: &mut FaultContext<'_>) {
        for node in &self.nodes {
            context.world.control(context.handle, *node, self.control.clone());
        }
    }
}

impl FaultBehaviour for OnControl {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        self.nodes = context.resolve_servers(&self.target)?;
        self.send(context);
        Ok(Injected {
            detail: format!("{} {}", self.what, context.name(&self.nodes)),
            nodes: self.nodes.clone(),
        })
    }

    fn period_ns(&self) -> Option<u64> {
        self.again_ns
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        self.send(context);
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        for node in self.nodes.drain(..) {
            context.world.end_control(context.handle, node);
        }
    }
}
