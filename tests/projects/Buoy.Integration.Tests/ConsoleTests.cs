using Buoy.Features.Web;

namespace Buoy.Integration.Tests;

/// <summary>The console and the statistics page of a living pair. BUOY_SHOTS=FOLDER keeps screenshots.</summary>
public sealed class ConsoleTests
{
    /// <summary>What is wrong with a page's looks: too wide, or text below the contrast of WCAG's level AA.</summary>
    private const string Flaws = """
        (() => {
          const light = c => c.match(/[\d.]+/g).slice(0, 3).map(v => v / 255)
            .reduce((sum, v, i) => sum + [.2126, .7152, .0722][i] * (v <= .04 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4), .05);
          const canvas = matchMedia("(prefers-color-scheme: dark)").matches ? "18,18,18" : "255,255,255";
          const ground = e => !e ? canvas : getComputedStyle(e).backgroundColor.match(/^rgb\(.*/)?.[0] ?? ground(e.parentElement);
          const flaws = [...document.querySelectorAll("body *")].filter(e => e.checkVisibility() && e.innerText).filter(e => {
            const ratio = light(getComputedStyle(e).color) / light(ground(e));
            return Math.max(ratio, 1 / ratio) < 4.5;
          }).map(e => "faint: " + e.innerText);
          for (const e of document.querySelectorAll(innerWidth < 1300 ? "html" : "html, .wrap"))
            if (e.scrollWidth > e.clientWidth) flaws.push(`${e.nodeName} is ${e.scrollWidth} px wide`);
          return flaws.join("; ") || "no flaws";
        })()
        """;

    [Theory]
    [InlineData(null, false, "GET", "Host: localhost:9665", "200")]
    [InlineData(null, false, "GET", "Host: [::1]:9665", "200")]
    [InlineData(null, false, "GET", "Host: other.example", "403")]
    [InlineData("a:b", false, "GET", "Host: localhost", "401")]
    [InlineData("a:b", false, "GET", "Host: localhost|Authorization: Basic dTphOmI=", "200")]
    [InlineData("a:c", false, "GET", "Host: localhost|Authorization: Basic dTphOmI=", "401")]
    [InlineData("a:b", false, "GET", "Host: localhost|Authorization: Basic ?", "401")]
    [InlineData("a:b", true, "POST", "Host: localhost|Authorization: Basic dTphOmI=", "403")]
    [InlineData("a:b", false, "POST", "Host: localhost|Authorization: Basic dTphOmI=|X-Requested-With: x", "403")]
    [InlineData("a:b", false, "GET", "Host: a.example|X-Forwarded-Proto: https", "401")]
    [InlineData("a:b", false, "GET", "Host: a.example|X-Forwarded-Proto: https|Authorization: Basic dTphOmI=", "200")]
    [InlineData("a:b", false, "GET", "Host: a.example|Authorization: Basic dTphOmI=", "403")]
    [InlineData("a:b", false, "GET", "Host: a.example", "403")]
    [InlineData("a:b", false, "GET", "Host: localhost|X-Forwarded-Proto: http", "403")]
    public void Site_ByWhoAsks_AnswersOrRefuses(
        string? password, bool actions, string method, string headers, string status) =>
        Assert.StartsWith(status, new ConsoleSite(password, actions).Respond(new WebRequest(method, "/console.js",
            headers.Split('|').Select(h => h.Split(": ")).ToDictionary(h => h[0], h => h[1]))).Status);

    [Fact]
    public void Html_OfText_IsEscapedOnce() =>
        Assert.Equal("<p><b>&lt;&quot;&amp;</b></p>", Html.Of($"<p>{Html.Of($"<b>{"<\"&"}</b>")}</p>").Text);

    [Fact]
    [Long(Tier.RealTime)]
    public void Pages_OfALivingPair_SayWhetherTheOtherNodeCanTakeOver()
    {
        _ = Buoy.Tests.SharedData.RequireProgram("curl");
        using var c = LabCluster.Running();
        string holder = c.Holder(), other = c.Other(holder), console = StartConsole(c, holder);
        string panel = Statistics(c) + ";cluster";
        Assert.Contains("needs a password", c.World.Buoy(other, null, "console", "--allow-actions").Errors);
        Shows(console, "kube-mast03");
        Shows(panel, $"{other} is ready");
        Assert.Contains("401 Unauthorized", Get(panel.Replace("admin:admin@", "")));

        c.World.InNode(other, ["sh", "-c", "echo ' secret-typo' >>/etc/haproxy/haproxy.cfg"]).Require("edit");
        Shows(panel, $"{other} could not start haproxy-resource");
        Assert.DoesNotContain("secret-typo", Get(panel));
        Shows(console, "secret-typo");

        Assert.Contains("no such action", Get("-XPOST", "-HX-Requested-With: x", console + "node/standby/none"));
        Get("-XPOST", "-HX-Requested-With: x", $"{console}node/standby/{other}");
        Shows(console, $"{other} is in standby");

        c.World.InNode(holder, ["sh", "-c", "echo ' stats scope .' >>/etc/haproxy/haproxy.cfg"]).Require("edit");
        c.World.Buoy(holder, null, "reload").Require("reload");
        Shows(panel, "statistics report");

        string Get(params string[] words) =>
            c.World.InHost("client", ["curl", "-s", "--noproxy", "*", .. words]).Output;

        void Shows(string url, string text)
        {
            string page = "";
            c.WaitFor(() => (page = Get(url)).Contains(text, StringComparison.Ordinal), () => $"{text} in {page}");
        }
    }

    [Fact]
    [Long(Tier.Soak)]
    public void Pages_InABrowser_FollowAMoveAndACrash()
    {
        string chromium = Buoy.Tests.SharedData.RequireProgram("chromium");
        using var c = LabCluster.Running(streams: 5, drains: true);
        string first = c.Holder(), second = c.Other(first), console = StartConsole(c, second);
        var browser = new Browser(c, chromium);

        browser.Open(Statistics(c));
        Shows("[data-card=takeover]", $"{second} is ready");
        Look("statistics");
        browser.Evaluate("document.querySelector('td[title]').click()");
        Shows("#buoy-tip:not([hidden])", "per second");
        browser.Evaluate("scrollTo(0, 150); document.querySelector('.wrap').scrollLeft = 200; window.old = 1;"
            + "location.reload()");
        Is("`${window.old} ${scrollY} ${document.querySelector('.wrap').scrollLeft}`", "undefined 150 200");

        browser.Open(console);
        Is("document.title", "Healthy");
        Shows("#traffic", $"The balancer runs on {first}");
        Click($"node/standby/{first}");
        Shows("[data-card=address]", second);
        Shows("[data-card=takeover]", $"{first} is in standby");
        Shows("[data-card=draining]", $"Keep {first} running");
        Shows("[data-card=last]", $"{c.World.Network.Vip} went to {second}");
        Shows("#frontends", "kube-mast01");
        Shows("#status", "WARNING: ");
        Is("document.querySelector('.todo .copy').click(); getSelection().toString()", $"buoy node online {first}");
        Look("draining");
        Click($"node/online/{first}");
        Shows("#verdict", "Healthy");
        Look("healthy");

        browser.Evaluate("window.entry = document.querySelector('#timeline details'); entry.open = false");
        c.World.Crash(first);
        c.World.CutServer(3, down: true);
        Shows("details[open]", $"{first} was lost");
        Is("entry.isConnected && !entry.open", "true");
        Shows("#problems", "2 of 3 servers up");
        Look("crash");

        c.World.InNode(second, ["sh", "-c", "kill -9 $(cat /run/buoy/cluster.pid)"]).Require("kill");
        Shows("#problems", "systemctl start buoy");
        Look("no-daemon");
        c.World.Crash(second);
        Shows("#stale:not([hidden])", "out of date");
        Assert.Empty(browser.Errors);

        void Is(string expression, string text) => c.WaitFor(
            () => browser.Evaluate(expression).Contains(text, StringComparison.Ordinal),
            () => $"'{text}' in '{browser.Evaluate(expression)}'\n{browser.Evaluate("document.body.innerText")}");

        void Shows(string selector, string text) => Is($"document.querySelector('{selector}').innerText", text);

        void Click(string action) =>
            Is($"confirm = () => true; document.querySelector('[data-action=\"{action}\"]').click(); 'done'", "done");

        void Look(string name)
        {
            foreach (int width in (int[])[1400, 1300, 360])
            {
                foreach (string scheme in (string[])["light", "dark"])
                {
                    browser.Emulate(width, scheme);
                    if (Environment.GetEnvironmentVariable("BUOY_SHOTS") is { Length: > 0 } folder)
                    {
                        File.WriteAllBytes(Path.Combine(folder, $"{name}-{width}-{scheme}.png"), browser.Screenshot());
                    }

                    Is(Flaws, "no flaws");
                }
            }
        }
    }

    private static string Statistics(LabCluster c) => $"http://admin:admin@{c.World.Network.Vip}:32700/";

    /// <summary>A balancer of its own stands for a frontend with TLS, and outlives the node's daemon.</summary>
    private static string StartConsole(LabCluster c, string node)
    {
        string address = $"{c.World.Network.Node(node == c.First ? 1 : 2)}:9665";
        c.World.InNode(node, ["sh", "-ec", """
            BUOY_CONSOLE_PASSWORD=word setsid "$1" console --allow-actions </dev/null >/run/console 2>&1 &
            until [ -s /run/console ]; do sleep 0.02; done
            printf '%s\n' 'listen front' 'mode http' "bind $2" 'http-request set-header X-Forwarded-Proto https' \
              'server console 127.0.0.1:9665' >/run/front.cfg
            "$1" balancer -D -f /run/front.cfg </dev/null >/run/front 2>&1
            """, "sh", c.Program, address]).Require("console");
        return $"http://any:word@{address}/";
    }
}
