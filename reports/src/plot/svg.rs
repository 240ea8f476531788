//! Writes what plotters draws as SVG with classes of the style sheet.
//!
//! plotters passes only colours to a backend, so their blue part is the index of a class.

use std::fmt;

use askama::Template;
use plotters::prelude::{DrawingBackend, RGBColor};
use plotters_backend::text_anchor::HPos;
use plotters_backend::{
    BackendColor, BackendCoord, BackendStyle, BackendTextStyle, DrawingErrorKind,
};

use super::FINE;
use super::rows::{Tick, px};
use super::time::WIDTH;

const CLASSES: [&str; 19] = [
    "text", "axis", "grid", "fault", "quiet", "p50", "p95", "p99", "max", "ok", "fail", "info",
    "l1", "l2", "l3", "l4", "l5", "l6", "limit",
];

/// The colour that stands for a class.
pub(super) fn color(class: &str) -> RGBColor {
    let index = CLASSES.iter().position(|known| *known == class).expect("the class is known");
    RGBColor(0, 0, index as u8)
}

pub(super) struct Svg<'a> {
    pub(super) text: &'a mut String,
    pub(super) height: u32,
}

type Drawn = Result<(), DrawingErrorKind<fmt::Error>>;

impl Svg<'_> {
    /// Adds an element, unless it is transparent.
    fn add(&mut self, color: BackendColor, element: impl FnOnce(&str) -> String) -> Drawn {
        if color.alpha > 0.0 {
            self.text.push_str(&element(CLASSES[usize::from(color.rgb.2)]));
            self.text.push('\n');
        }
        Ok(())
    }
}

fn points(path: impl IntoIterator<Item = BackendCoord>) -> String {
    path.into_iter().map(|(x, y)| format!("{x},{y} ")).collect()
}

impl DrawingBackend for Svg<'_> {
    type ErrorType = fmt::Error;

    fn get_size(&self) -> (u32, u32) {
        (WIDTH * FINE, self.height * FINE)
    }

    fn ensure_prepared(&mut self) -> Drawn {
        Ok(())
    }

    fn present(&mut self) -> Drawn {
        Ok(())
    }

    fn draw_pixel(&mut self, _: BackendCoord, _: BackendColor) -> Drawn {
        unreachable!("charts have no single pixels")
    }

    fn draw_line<S: BackendStyle>(
        &mut self,
        (x, y): BackendCoord,
        (to_x, to_y): BackendCoord,
        style: &S,
    ) -> Drawn {
        let width = style.stroke_width();
        self.add(style.color(), |class| {
            format!(
                r#"<line class="by-{class}" stroke-width="{width}" x1="{x}" y1="{y}" x2="{to_x}" y2="{to_y}"/>"#
            )
        })
    }

    fn draw_rect<S: BackendStyle>(
        &mut self,
        (x, y): BackendCoord,
        (to_x, to_y): BackendCoord,
        style: &S,
        _: bool,
    ) -> Drawn {
        let (width, height) = (to_x - x, to_y - y);
        self.add(style.color(), |class| {
            format!(
                r#"<rect x="{x}" y="{y}" width="{width}" height="{height}" class="in-{class}"/>"#
            )
        })
    }

    fn draw_path<S: BackendStyle, I: IntoIterator<Item = BackendCoord>>(
        &mut self,
        path: I,
        style: &S,
    ) -> Drawn {
        let (width, points) = (style.stroke_width(), points(path));
        self.add(style.color(), |class| {
            format!(
                r#"<polyline fill="none" class="by-{class}" stroke-width="{width}" points="{points}"/>"#
            )
        })
    }

    fn fill_polygon<S: BackendStyle, I: IntoIterator<Item = BackendCoord>>(
        &mut self,
        path: I,
        style: &S,
    ) -> Drawn {
        self.add(style.color(), |class| {
            format!(r#"<polygon class="in-{class}" points="{}"/>"#, points(path))
        })
    }

    /// Draws a label, which is vertically centred. Its text is a number with a unit.
    fn draw_text<S: BackendTextStyle>(
        &mut self,
        text: &str,
        style: &S,
        (x, y): BackendCoord,
    ) -> Drawn {
        let anchor = match style.anchor().h_pos {
            HPos::Left => "start",
            HPos::Right => "end",
            HPos::Center => "middle",
        };
        let size = px(style.size() / 1.24);
        self.add(style.color(), |class| {
            format!(
                r#"<text x="{x}" y="{y}" dy="0.5ex" text-anchor="{anchor}" font-size="{size}" class="in-{class}">{text}</text>"#
            )
        })
    }
}

/// The accessible name of a plot.
pub(super) struct Name<'a> {
    pub(super) id: &'a str,
    pub(super) title: &'a str,
    pub(super) description: &'a str,
}

/// The layers of a plot, and its horizontal axis.
#[derive(Template)]
#[template(path = "drawing.html")]
pub(super) struct Drawing<'a> {
    pub(super) name: &'a Name<'a>,
    /// Axes and grid.
    pub(super) still: String,
    /// The part that scales when the page zooms.
    pub(super) moving: String,
    pub(super) ticks: Vec<Tick>,
    pub(super) height: u32,
    /// Whether its horizontal axis is the common time axis.
    pub(super) over_time: bool,
}
