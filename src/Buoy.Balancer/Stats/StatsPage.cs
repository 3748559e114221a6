using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;

namespace Buoy.Balancer.Stats;

/// <summary>
/// The statistics page: the columns that HAProxy users know, in Buoy's own layout. Its scripts keep the scroll position
/// over a refresh, show tooltips on a phone, and fetch the cluster's state.
/// </summary>
internal static class StatsPage
{
    private const string Style = """
        :root{color-scheme:light dark;--page:#f3f5f8;--accent:#1f62c4;--card:#fff;--edge:#d5dbe3;--ink:#1a2230;
        --soft:#566173;--good:#17733a;--warning:#8a5a00;--critical:#b3261e}
        @media(prefers-color-scheme:dark){:root{--page:#10141b;--accent:#7db2ff;--card:#1a202b;--edge:#333d4d;
        --ink:#e6eaf0;--soft:#a2adbd;--good:#5fd38a;--warning:#ffd166;--critical:#ff8a80}}
        body{font:14px/1.45 system-ui,sans-serif;margin:1rem;overflow-wrap:anywhere;color:var(--ink);
        background:var(--page)}a{color:var(--accent)}h1{font-size:22px;margin:0 0 .4rem}
        h2{font-size:16px;margin:1.2rem 0 .35rem}
        .facts{display:flex;flex-wrap:wrap;gap:.2rem 1.6rem;color:var(--soft)}
        .facts b{color:var(--ink);font-weight:600}nav{margin:.5rem 0}nav a{margin-right:1rem;display:inline-block}
        .wrap{overflow-x:auto;border:1px solid var(--edge);border-radius:8px;background:var(--card)}
        table{border-collapse:collapse;border-style:hidden solid;border-color:#0000;border-width:0;
        font-variant-numeric:tabular-nums;font-size:11px;min-width:100%}
        th,td{border:solid var(--edge);border-width:1px 0 0;padding:.3rem .22rem;text-align:right;white-space:nowrap}
        th{color:var(--soft);font-weight:600}th[colspan]{text-align:center;border-left-width:1px}
        td:first-child,td.s{text-align:left}td:first-child{position:sticky;left:0;background:var(--card)}
        td[title]{text-decoration:underline dotted var(--soft)}td.s{padding-left:.5rem}
        select,input[type=submit]{margin:.5rem .2rem 0;padding:4px 8px;border:1px solid var(--edge);border-radius:6px;
        font:inherit;color:var(--accent);background:var(--card)}
        tr.up td:first-child{border-left:4px solid var(--good)}
        tr.down td:first-child{border-left:4px solid var(--critical)}
        tr.half td:first-child{border-left:4px solid var(--warning)}
        tr.off td:first-child{border-left:4px solid var(--soft)}
        tr.off{color:var(--soft)}
        tr.total td{font-weight:600;background:color-mix(in srgb,var(--card),#888 7%)}
        td:first-child>*{display:block;width:max-content;max-width:min(32vw,22em);white-space:normal}
        tr:focus-visible{outline:2px solid var(--accent);outline-offset:-2px}
        .result{position:sticky;top:0;z-index:1;padding:.6rem 1rem;border:1px solid var(--edge);background:var(--card)}
        .up .s{color:var(--good)}.down .s{color:var(--critical)}
        .half .s{color:var(--warning)}footer{margin-top:1.2rem;color:var(--soft);font-size:12px}
        @media(max-width:1200px){td:first-child::after{content:attr(data-state);display:block;color:var(--soft)}}
        @media(min-width:1201px){td+td{white-space:normal;overflow-wrap:normal}tr+tr th{font-weight:400}}
        #buoy-cluster.old{opacity:.5;filter:grayscale(1)}#buoy-cluster>b{color:var(--critical)}
        #buoy-tip{position:fixed;inset:auto 0 0;padding:.6rem 1rem;background:var(--card);white-space:pre-line;
        max-height:40vh;overflow:auto;z-index:2;border-top:1px solid var(--edge)}html{scroll-padding-bottom:42vh}
        """;

    /// <summary>
    /// Restores the scroll positions, since a refresh would scroll wide tables back to their beginning.
    /// </summary>
    private const string KeepPlace = """
        <script>{const k="place"+location.pathname,t=()=>[...document.querySelectorAll(".wrap")];
        const p=JSON.parse(sessionStorage.getItem(k)||"[]");
        t().forEach((w,i)=>w.scrollLeft=p[i+1]||0);p[0]&&scrollTo(0,p[0]);
        addEventListener("pagehide",
        ()=>sessionStorage.setItem(k,JSON.stringify([scrollY,...t().map(w=>w.scrollLeft)])))}</script>
        """;

    /// <summary>
    /// Shows a cell's tooltip on a tap, since a touch screen has no pointer that could hover. A keyboard gets those of
    /// a whole row, so that a table has few stops.
    /// </summary>
    private const string TipOnTap = """
        <div id="buoy-tip" role="status" hidden></div><script>{const t=document.getElementById("buoy-tip"),
        show=text=>{t.hidden=!(t.textContent=text)};
        document.body.onclick=e=>show(e.target.closest("td")?.title??"");
        document.querySelectorAll(".wrap tr[class]").forEach(r=>r.tabIndex=0);
        addEventListener("keyup",({key,target:r})=>{if(key=="Escape")show("");if(key!="Tab")return;
        const cells=r.matches("tr")?[...r.querySelectorAll("[title]")]:[];
        show(cells.map(c=>c.innerText.trim()+": "+c.title.replaceAll("\n",", ")).join("\n"))})}</script>
        """;

    /// <summary>
    /// Fetches the cluster panel. The previous panel is shown meanwhile, so that the tables do not jump, and it turns
    /// grey if the new one is late. The request is for the page's own address, because the rules may send any other to
    /// an application, with the page's password. Only a response with the panel's header gets into the page.
    /// </summary>
    private const string Cluster = $$$"""
        <div id="buoy-cluster"></div><script>{const c=document.getElementById("buoy-cluster"),l=location,
        k="{{{StatsService.PanelHeader}}}",unknown=why=>`<b>The cluster's state is unknown: ${why}.</b>`;
        c.innerHTML=sessionStorage.getItem(k);const late=setTimeout(()=>c.className="old",300);
        fetch(l.origin+l.pathname+l.search,{headers:{accept:"{{{StatsService.PanelType}}}"},cache:"no-store",
        redirect:"manual"}).then(r=>{if(!r.headers.has(k))return unknown("another program has responded");
        return r.ok?r.text():unknown("its daemon does not answer on this node")})
        .catch(()=>unknown("the request has failed"))
        .then(h=>{clearTimeout(late);c.className="";sessionStorage.setItem(k,c.innerHTML=h)})}</script>
        """;

    /// <param name="tables">The rows of each proxy.</param>
    public static IEnumerable<ListingStep> Write(
        StringBuilder s, ControlPlane plane, StatsConfig stats, StatsService.Request wanted,
        IEnumerable<IEnumerable<StatRow>> tables, bool admin)
    {
        Top(s, plane, stats, wanted);
        bool offersForce = wanted.Result == StatsAdmin.LastServer;
        foreach (var step in tables.SelectMany(rows => StatsTable.Write(s, rows, stats, admin, offersForce)))
        {
            yield return step;
        }

        s.Append("<footer>Rates are those of the last second; limits shown as - are not set.</footer>\n");
        s.Append(TipOnTap).Append(KeepPlace).Append("\n</body></html>\n");
    }

    /// <summary>Escapes the characters that are special in HTML. Bytes beyond ASCII stay as they are.</summary>
    public static string EscapeHtml(string s)
    {
        if (s.AsSpan().IndexOfAny("&<>\"'") < 0)
        {
            return s;
        }

        return s.Replace("&", "&amp;").Replace("<", "&lt;")
            .Replace(">", "&gt;").Replace("\"", "&quot;").Replace("'", "&#39;");
    }

    private static void Top(StringBuilder s, ControlPlane plane, StatsConfig stats, StatsService.Request wanted)
    {
        var info = plane.Info.Items(plane.Situation(), Linux.EventLoop.Now).ToDictionary(i => i.Name, i => i.Value);
        string version = stats.HideVersion ? "" : " " + info["Version"];
        string node = stats.ShowNode ? " on " + info["node"] : "";
        s.Append("<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n")
            .Append("<meta name=\"viewport\" content=\"width=device-width,initial-scale=1\">\n");
        if (stats.Refresh is > 0 && !wanted.NoRefresh)
        {
            s.Append(CultureInfo.InvariantCulture, $"<meta http-equiv=\"refresh\" content=\"{stats.Refresh}\">\n");
        }

        s.Append(
            $"<title>Statistics Report for {EscapeHtml(info["Name"] + node)}</title>\n"
            + $"<style>{Style}</style></head><body>\n");
        s.Append(
            $"<h1>{EscapeHtml(info["Name"] + version)}: statistics report for pid "
            + $"{EscapeHtml(info["Pid"])}{EscapeHtml(node)}</h1>\n");
        if (stats.ShowDescription is not null)
        {
            s.Append(
                "<p>" + EscapeHtml(stats.ShowDescription.Length > 0 ? stats.ShowDescription
                    : plane.State.Config.Global.Description ?? "") + "</p>\n");
        }

        s.Append(StatsService.PanelOf(plane, stats) is null ? "" : Cluster);
        Facts(s, info);
        string uri = EscapeHtml(stats.Uri);
        s.Append($"<nav><a href=\"{uri}\">Refresh now</a>");
        if (stats.Refresh is > 0)
        {
            if (wanted.NoRefresh)
            {
                s.Append($"<a href=\"{uri}\">Enable refresh</a>");
            }
            else
            {
                s.Append($"<a href=\"{uri};norefresh\">Disable refresh</a>");
            }
        }

        string filter = wanted.Up || wanted.NoMaintenance
            ? $"<b>Some servers are hidden.</b> <a href=\"{uri}\">Show all</a>"
            : $"<a href=\"{uri};up\">Hide what is down</a>";
        s.Append(filter).Append($"<a href=\"{uri};csv\">CSV</a><a href=\"{uri};json\">JSON</a></nav>\n");
        if (StatsAdmin.Message(wanted.Result) is (string kind, string html))
        {
            s.Append($"<p class=\"result {kind}\"><a href=\"{uri}\" title=\"Remove this message\">[X]</a> ")
                .Append($"<span class=\"s\">{html}</span></p>\n");
        }
    }

    private static void Facts(StringBuilder s, Dictionary<string, string> info)
    {
        (string Title, string Field)[] facts =
        [
            ("uptime", "Uptime"), ("threads", "Nbthread"), ("maxconn", "Maxconn"), ("ulimit-n", "Ulimit-n"),
                ("current conns", "CurrConns"),
            ("conn rate /s", "ConnRate"), ("sess rate /s", "SessRate"), ("bytes out /s", "BytesOutRate"),
                ("listeners", "Listeners"),
            ("dropped logs", "DroppedLogs"), ("failed resolutions", "FailedResolutions"),
        ];
        s.Append("<div class=\"facts\">");
        foreach (var (title, field) in facts)
        {
            s.Append($"<span>{title} <b>{EscapeHtml(info[field])}</b></span>");
        }

        s.Append("</div>\n");
    }
}
