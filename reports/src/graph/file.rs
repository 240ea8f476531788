//! Draws a [`Graph`] as an SVG or PNG file, with `plotters`. Positions, ticks and labels are those of the page.

use std::sync::Once;

use plotters::coord::Shift;
use plotters::element::DashedPathElement;
use plotters::prelude::*;
use plotters::style::text_anchor::{HPos, Pos, VPos};

use super::{ChartFile, Graph};
use crate::text;

const SIZE: (u32, u32) = (880, 340);
/// The room to the left of the plot, above it, to its right and below it.
const MARGINS: [i32; 4] = [76, 56, 28, 66];
/// A PNG file has this many pixels for each unit, so that it is sharp on dense screens.
const PNG_ZOOM: u32 = 2;
/// Wrack replaces only files that have this mark near their start.
const MARK: &str = "wrack chart";
const FONT: &str = "sans-serif";
const TITLE_CHARS_MAX: usize = 90;

const INK: RGBColor = RGBColor(0x1b, 0x1f, 0x27);
const GRID: RGBColor = RGBColor(0xdd, 0xe1, 0xe7);
const FAULT: RGBColor = RGBColor(0xf8, 0xe9, 0xd0);
const TARGET: RGBColor = RGBColor(0xb4, 0x1a, 0x2d);
const PENS: [RGBColor; 4] = [
    RGBColor(0x0b, 0x57, 0xb8),
    RGBColor(0xc2, 0x54, 0x0a),
    RGBColor(0x1a, 0x7f, 0x4e),
    RGBColor(0x7a, 0x3e, 0xb1),
];

type Drawn<B> = Result<(), DrawingAreaErrorKind<<B as DrawingBackend>::ErrorType>>;

impl ChartFile {
    /// The chart as an SVG document.
    pub fn svg(&self) -> String {
        let mut svg = format!("<!-- {MARK} -->\n");
        let area = SVGBackend::with_string(&mut svg, SIZE).into_drawing_area();
        Painter { area, graph: &self.graph, zoom: 1 }
            .draw(&self.title)
            .expect("drawing into memory succeeds");
        svg
    }

    /// The chart as a PNG file.
    pub fn png(&self) -> Vec<u8> {
        let (width, height) = (SIZE.0 * PNG_ZOOM, SIZE.1 * PNG_ZOOM);
        let mut pixels = vec![0; 3 * (width * height) as usize];
        let area = BitMapBackend::with_buffer(&mut pixels, (width, height)).into_drawing_area();
        Painter { area, graph: &self.graph, zoom: PNG_ZOOM }
            .draw(&self.title)
            .expect("drawing into memory succeeds");
        encode(&pixels, width, height).expect("the buffer has the size of the image")
    }
}

fn encode(pixels: &[u8], width: u32, height: u32) -> Result<Vec<u8>, png::EncodingError> {
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, width, height);
    encoder.set_color(png::ColorType::Rgb);
    encoder.set_compression(png::Compression::Fast);
    encoder.add_text_chunk("Software".into(), MARK.into())?;
    let mut writer = encoder.write_header()?;
    writer.write_image_data(pixels)?;
    writer.finish()?;
    Ok(file)
}

struct Painter<'a, B: DrawingBackend> {
    area: DrawingArea<B, Shift>,
    graph: &'a Graph,
    zoom: u32,
}

impl<B: DrawingBackend> Painter<'_, B> {
    fn draw(self, title: &str) -> Drawn<B> {
        static FONT_REGISTERED: Once = Once::new();
        FONT_REGISTERED.call_once(|| {
            let registered =
                plotters::style::register_font(FONT, FontStyle::Normal, dejavu::sans::regular());
            assert!(registered.is_ok(), "the font is valid");
        });
        self.area.fill(&WHITE)?;
        self.write(&text::clip(title, TITLE_CHARS_MAX), self.at(12, 20), HPos::Left, 18)?;
        self.faults()?;
        self.axes()?;
        self.lines()?;
        self.legend()?;
        self.area.present()
    }

    fn faults(&self) -> Drawn<B> {
        for shade in &self.graph.axis.shades {
            let corners = [self.place(shade.x.0, 1.0), self.place(shade.x.0 + shade.width.0, 0.0)];
            self.area.draw(&Rectangle::new(corners, FAULT.filled()))?;
        }
        for label in &self.graph.axis.shade_labels {
            self.write(
                &label.text,
                self.moved(self.place(label.x.0, 1.0), 0, -10),
                HPos::Left,
                14,
            )?;
        }
        Ok(())
    }

    fn axes(&self) -> Drawn<B> {
        let Graph { axis, scale, .. } = self.graph;
        for (tick, value) in scale.ticks.iter().enumerate() {
            let ends = [0.0, 100.0].map(|x| self.place(x, scale.fraction(*value)));
            self.area.draw(&PathElement::new(ends, GRID.stroke_width(self.zoom)))?;
            self.write(&scale.label(tick), self.moved(ends[0], -8, 0), HPos::Right, 14)?;
        }
        for tick in &axis.ticks {
            self.write(&tick.text, self.moved(self.place(tick.x.0, 0.0), 0, 14), HPos::Center, 14)?;
        }
        self.write(&axis.title, self.moved(self.place(50.0, 0.0), 0, 32), HPos::Center, 14)
    }

    fn lines(&self) -> Drawn<B> {
        let Graph { axis, scale, strokes, dots, .. } = self.graph;
        for stroke in strokes {
            for piece in stroke.pieces.iter().filter(|piece| !piece.is_empty()) {
                let places = piece
                    .iter()
                    .map(|(at, value)| self.place(axis.percent(*at).0, scale.fraction(*value)));
                self.line(Vec::from_iter(places), stroke.pen)?;
            }
        }
        for dot in dots {
            let colour = if dot.class.starts_with("beyond") { TARGET } else { PENS[0] };
            let place = self.place(dot.x.0, 1.0 - dot.y.0 / 100.0);
            self.area.draw(&Circle::new(place, 4 * self.zoom, colour.filled()))?;
        }
        Ok(())
    }

    /// Each segment is drawn alone, because the corners of a thick path come out as spikes where it doubles back.
    fn line(&self, mut places: Vec<(i32, i32)>, pen: Option<usize>) -> Drawn<B> {
        let width = 2 * self.zoom;
        places.dedup();
        let Some(pen) = pen else {
            let (dash, gap) = (6 * self.zoom, 4 * self.zoom);
            return self.area.draw(&DashedPathElement::new(
                places,
                dash,
                gap,
                TARGET.stroke_width(width),
            ));
        };
        let style = PENS[pen % PENS.len()].stroke_width(width);
        places
            .array_windows()
            .try_for_each(|ends: &[_; 2]| self.area.draw(&PathElement::new(*ends, style)))
    }

    fn legend(&self) -> Drawn<B> {
        let mut place = self.at(MARGINS[0], SIZE.1 as i32 - 14);
        for stroke in self.graph.strokes.iter().filter(|stroke| !stroke.name.is_empty()) {
            self.line(vec![place, self.moved(place, 22, 0)], stroke.pen)?;
            place = self.write_entry(&stroke.name, place)?;
        }
        let faults = self.graph.axis.shades.iter().map(|shade| shade.tooltip.clone());
        let faults = text::first_few(faults.filter(|name| !name.is_empty()), 3).join(", ");
        if !faults.is_empty() {
            let corners = [self.moved(place, 0, -6), self.moved(place, 22, 6)];
            self.area.draw(&Rectangle::new(corners, FAULT.filled()))?;
            self.write_entry(&faults, place)?;
        }
        Ok(())
    }

    /// Writes the name behind a swatch, and returns where the next one begins.
    fn write_entry(
        &self,
        name: &str,
        swatch: (i32, i32),
    ) -> Result<(i32, i32), DrawingAreaErrorKind<B::ErrorType>> {
        self.write(name, self.moved(swatch, 28, 0), HPos::Left, 14)?;
        Ok(self.moved(swatch, 48 + 7 * name.chars().count() as i32, 0))
    }

    fn write(&self, words: &str, place: (i32, i32), side: HPos, size: u32) -> Drawn<B> {
        let font = (FONT, size * self.zoom).into_font().color(&INK);
        self.area.draw(&Text::new(words, place, font.pos(Pos::new(side, VPos::Center))))
    }

    /// The pixel of a position along the axis, in percent, and of a fraction of the scale.
    fn place(&self, percent: f64, fraction: f64) -> (i32, i32) {
        let [left, top, right, bottom] = MARGINS.map(f64::from);
        let x = left + percent / 100.0 * (f64::from(SIZE.0) - left - right);
        let y = top + (1.0 - fraction) * (f64::from(SIZE.1) - top - bottom);
        [x, y].map(|units| (units * f64::from(self.zoom)).round() as i32).into()
    }

    fn at(&self, x: i32, y: i32) -> (i32, i32) {
        self.moved((0, 0), x, y)
    }

    fn moved(&self, (x, y): (i32, i32), right: i32, down: i32) -> (i32, i32) {
        (x + right * self.zoom as i32, y + down * self.zoom as i32)
    }
}
