//! Draws ratios of rates as bars, in SVG. The scale is logarithmic, so twice the rate is as far from the baseline as half of it.

/// Width of the labels, and of the area for the bars.
const LABELS: f64 = 480.0;
const BARS: f64 = 400.0;
/// Room for the number at the end of a bar.
const MARGIN: f64 = 56.0;
const ROW: f64 = 30.0;

pub(crate) fn draw(bars: &[(String, f64)]) -> String {
    let logs = || bars.iter().map(|(_, ratio)| ratio.ln());
    let (least, most) = (logs().fold(-0.1, f64::min), logs().fold(0.1, f64::max));
    let place = |ratio: f64| LABELS + MARGIN + BARS * (ratio.ln() - least) / (most - least);
    let (baseline, mut y, mut shapes) = (place(1.0), ROW, String::new());

    for (label, ratio) in bars {
        let (end, text) = (place(*ratio), label.replace('&', "&amp;").replace('<', "&lt;"));
        let (color, anchor, gap) =
            if *ratio < 1.0 { ("#b45309", "end", -6.0) } else { ("#1d4ed8", "start", 6.0) };
        y += ROW;
        shapes += &format!(
            "<text x='12' y='{y}'>{text}</text>\n\
             <path d='M{baseline:.0} {}H{end:.0}' stroke='{color}' stroke-width='18'/>\n\
             <text x='{:.0}' y='{y}' text-anchor='{anchor}'>{ratio:.2} ×</text>\n",
            y - 5.0,
            end + gap
        );
    }

    let (width, height) = (LABELS + BARS + 2.0 * MARGIN + 12.0, y + ROW / 2.0 + 5.0);
    format!(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 {width} {height}' font-family='sans-serif' font-size='14'>\n\
         <rect width='100%' height='100%' fill='white'/>\n\
         <text x='12' y='24' font-weight='bold'>Cratekeeper's rate, divided by that of the baseline</text>\n\
         <text x='{baseline:.0}' y='24' text-anchor='middle'>equal</text>\n\
         {shapes}<path d='M{baseline:.0} 32V{height}' stroke='black'/>\n</svg>\n"
    )
}
