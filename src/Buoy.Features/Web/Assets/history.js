
// Draws what clients got. It is served behind console.js, which leaves the content of its section alone.
{
  const RefreshMs = 15000;
  const WholeSteps = [...Array(10).keys()].flatMap(power => [1, 2, 5].map(n => n * 10 ** power));
  let range = "hour", shown = null, plots = [], timer;
  const section = () => document.querySelector("#history");
  const colour = name => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
  const seconds = time => Date.parse(time) / 1000;
  const ms = value => value < 1000 ? `${value} ms` : `${value / 1000} s`;
  const count = value => value.toLocaleString(undefined, { notation: "compact" });

  // A commit is a dashed line, a failover a solid one, and an outage a shaded band.
  function mark(plot) {
    const { ctx, bbox } = plot, x = time => plot.valToPos(seconds(time), "x", true);
    ctx.save();
    ctx.beginPath();
    ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
    ctx.clip();
    ctx.fillStyle = `${colour("critical")}33`;
    for (const { from, to } of shown.outages) {
      ctx.fillRect(x(from), bbox.top, Math.max(2, x(to) - x(from)), bbox.height);
    }
    for (const { at, kind } of shown.events) {
      ctx.strokeStyle = colour(kind === "commit" ? "soft" : "warning");
      ctx.lineWidth = uPlot.pxRatio;
      ctx.setLineDash(kind === "commit" ? [4, 4] : []);
      ctx.beginPath();
      ctx.moveTo(x(at), bbox.top);
      ctx.lineTo(x(at), bbox.top + bbox.height);
      ctx.stroke();
    }
    ctx.restore();
  }

  function chart(parent, title, format, lines) {
    const figure = parent.appendChild(document.createElement("figure"));
    figure.appendChild(document.createElement("figcaption")).textContent = title;
    const axis = { stroke: colour("soft"), grid: { stroke: colour("edge"), width: 1 }, ticks: { show: false } };
    const times = shown.series.map(point => seconds(point.at)), end = times.at(-1) + shown.step_seconds;
    const isKnown = time => time + shown.step_seconds > seconds(shown.from);

    // The last step is repeated, so that it gets its width.
    const values = ({ field }) =>
      [...shown.series, shown.series.at(-1)].map(p => isKnown(seconds(p.at)) ? p[field] : null);
    const clock = time => new Date(time * 1000).toLocaleString(undefined,
      { weekday: range === "week" ? "short" : undefined, hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
    return new uPlot({
      width: figure.clientWidth,
      height: 120,
      cursor: { sync: { key: "history" }, drag: { x: false }, y: false },
      scales: { y: { range: (_, min, max) => [0, Math.max(2, max) * 1.1] } },
      axes: [
        { ...axis, size: 28, space: range === "week" ? 80 : 60, values: (_, all) => all.map(clock) },
        { ...axis, size: 56, incrs: WholeSteps, values: (_, all) => all.map(format) },
      ],
      series: [{ label: "At", value: (_, time) => time == null ? "–" : clock(time) },
        ...lines.map(({ label, tone }) => ({
        label, stroke: colour(tone), width: 2, points: { show: false }, paths: uPlot.paths.stepped({ align: 1 }),
        value: (_, value) => value == null ? "–" : format(value),
      }))],
      hooks: { draw: [mark] },
    }, [[...times, end], ...lines.map(values)], figure);
  }

  function draw() {
    const charts = section()?.querySelector(".charts");
    if (!charts || !shown) return;
    plots.forEach(plot => plot.destroy());
    charts.replaceChildren();
    const per = { 60: "minute", 600: "10 minutes", 3600: "hour" }[shown.step_seconds];
    plots = [
      chart(charts, `Requests per ${per}`, count, [{ label: "All", field: "total", tone: "accent" }]),
      chart(charts, `Failures per ${per}`, count, [{ label: "Failed", field: "failed", tone: "critical" }]),
      chart(charts, "Wait for a response", ms,
        [{ label: "Half", field: "median_ms", tone: "accent" }, { label: "95 %", field: "p95_ms", tone: "good" }]),
    ];
    const item = text => Object.assign(document.createElement("li"), { textContent: text });
    const marks = shown.events.length ? " Dashed lines are commits, and solid ones failovers or moves." : "";
    section().querySelector(".summary").textContent = shown.summary + marks;
    section().querySelector(".incidents").replaceChildren(...shown.incidents.map(text => item(`Incident at ${text}`)));
  }

  async function load() {
    clearTimeout(timer);
    timer = setTimeout(load, section() ? RefreshMs : 1000);
    if (!section() || document.hidden) return;
    const asked = range;
    section().querySelectorAll("[data-range]").forEach(b => b.setAttribute("aria-pressed", b.dataset.range === range));
    try {
      const reply = await request(`history/${range}`, { signal: AbortSignal.timeout(6000) });
      if (!reply.ok) throw new Error(await reply.text());
      const data = await reply.json();
      if (asked !== range) return;
      shown = data;
      draw();
    } catch (error) {
      section()?.querySelector(".summary").replaceChildren(`The history is not known: ${error.message}`);
    }
  }

  document.addEventListener("click", ({ target }) => {
    if (!target.dataset.range) return;
    range = target.dataset.range;
    load();
  });
  document.addEventListener("visibilitychange", load);
  addEventListener("resize", draw);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);
  load();
}
