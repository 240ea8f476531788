//! One panel of a page: title, audience and content.

use super::mark::Mark;

/// The smallest view that shows a panel. The view "Everything" shows all panels except the summary for managers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Audience {
    /// The summary of a run for managers, which no other view shows.
    ExecutiveOnly,
    /// For managers and everybody else.
    Executive,
    /// For engineers on call: also what failed, when, and which signals were visible.
    OnCall,
    /// For debugging: all panels.
    Debug,
}

impl Audience {
    /// The CSS classes of the views that show the panel.
    fn classes(self) -> &'static str {
        match self {
            Self::ExecutiveOnly => "for-executive only-executive",
            Self::Executive => "for-executive for-on-call",
            Self::OnCall => "for-on-call",
            Self::Debug => "for-debug",
        }
    }
}

/// A panel. A page is a list of them: see [`super::frame`].
#[derive(Clone, Debug)]
pub(crate) struct Panel {
    /// Unique in the page.
    pub(crate) id: String,
    /// A panel without a title contains its own heading and is not in the table of contents.
    pub(crate) title: String,
    /// A few words beside the title: `3 of 4 passed`.
    pub(crate) count: String,
    /// The CSS classes of the views that show it.
    pub(crate) classes: &'static str,
    /// Whether only its title shows until a click.
    pub(crate) is_folded: bool,
    /// A status beside the title of a folded panel.
    pub(crate) mark: Option<Mark>,
    /// HTML with all texts already escaped.
    pub(crate) body: String,
}

impl Panel {
    pub(crate) fn new(
        id: impl Into<String>,
        title: impl Into<String>,
        audience: Audience,
        body: impl askama::Template,
    ) -> Self {
        Self {
            id: id.into(),
            title: title.into(),
            count: String::new(),
            classes: audience.classes(),
            is_folded: false,
            mark: None,
            body: body.render().expect("a template renders into memory"),
        }
    }

    /// Takes the panel out of the Executive view.
    pub(crate) fn for_engineers(self) -> Self {
        if self.classes == Audience::Executive.classes() {
            return Self { classes: Audience::OnCall.classes(), ..self };
        }
        self
    }

    pub(crate) fn folded(self) -> Self {
        Self { is_folded: true, ..self }
    }

    /// Adds a few words beside the title.
    pub(crate) fn counted(self, count: impl Into<String>) -> Self {
        Self { count: count.into(), ..self }
    }
}
