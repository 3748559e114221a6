using Buoy.Balancer.Configuration;
using Buoy.Balancer.Extensions.Bandwidth;
using Buoy.Balancer.Extensions.FastCgi;
using Buoy.Balancer.Extensions.Spoe;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Balancer.Stats;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// Any text is taken, or refused with its place: as an SPOE file, an <c>fcgi-app</c> and bandwidth filters.
/// </summary>
internal sealed class ExtensionLinesTarget : IFuzzTarget
{
    private static readonly string[] Lines =
    [
        "[e]", "spoe-agent a", "messages m", "groups g", "use-backend b", "timeout processing 1s",
        "no option pipelining",
        "option set-on-error e", "option var-prefix p", "register-var-names a b", "max-frame-size 300",
        "spoe-message m",
        "acl x path /", "args a=src,ipmask(24) path", "event on-http-response if x", "spoe-group g", "messages m",
        "docroot /a", "index i", "path-info ^(.+)$", "set-param A %[src] if x", "pass-header b", "option keep-conn",
        "filter bwlim-in a default-limit 1k default-period 1s",
        "filter bwlim-out b limit 1m key src table t min-size 9",
        "#fe guid,stot,rate,bin,", "#be guid,econ,", "g,1,2,3,",
    ];

    private static readonly BalancerState Running = new(
        new()
        {
            Global = new(), Servers = [], Binds = [],
            Proxies = [new() { Index = 0, Id = 1, Name = "p", Kind = ProxyKind.Listen, Mode = 0, Place = default,
                Guid = "g" }],
        },
        new(1, 1, 0, 0), new(0), 1);

    public IEnumerable<byte[]> Examples() =>
        [ByteText.Bytes(string.Join('\n', Lines[..17])), ByteText.Bytes(string.Join('\n', Lines[17..]))];

    public byte[] Grow(byte[] input, Random random) =>
        [.. input, 10, .. ByteText.Bytes(Lines[random.Next(Lines.Length)])];

    public void Check(byte[] input)
    {
        // These would resolve names, or open files.
        string text = ByteText.Of(input);
        if (System.Text.RegularExpressions.Regex.IsMatch(text, @"log|map|jwt|-[fm]\b|acl.*(src|dst|ip)|[{\\]"))
        {
            return;
        }

        var context = new LoadingContext(static _ => null) { Place = new("file", 1), Words = ["fcgi-app", "a"] };
        var proxy = new ProxyBuilder("b", ProxyKind.Listen, context.Place, 0, new());
        var file = new SpoeFile(context, proxy, "e");
        file.Read("file", input);
        Assert.True(file.Agent is not null || context.Alerts > 0);
        var (application, bandwidth) = (new FastCgiParser(context).BeginSection()!, new BandwidthParser(context));
        foreach (string line in text.Split('\n'))
        {
            context.Words = [.. line.Split(' ')];
            if (!bandwidth.ParseProxy(new(context, proxy, proxy.Settings, false)))
            {
                application();
            }
        }

        bandwidth.Finish([proxy]);
        Assert.All(StatsFile.Read(Running, text.Split('\n')), static problem => Assert.StartsWith("line ", problem));
        Assert.All(context.Diagnostics.Where(static d => d.Severity == Severity.Alert), static d =>
            Assert.Contains("[file:", d.Text));
    }
}
