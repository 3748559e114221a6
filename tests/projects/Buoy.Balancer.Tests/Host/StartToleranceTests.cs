using System.Net;
using Buoy.Balancer.Host;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Tests.Control;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Tests.Host;

/// <summary>A revision always starts, and a commit's check refuses only what is new.</summary>
public sealed class StartToleranceTests : IDisposable
{
    /// <summary>No query can be made for a name with more than 253 bytes, so it fails without a nameserver.</summary>
    private static readonly string Gone = string.Concat(Enumerable.Repeat(new string('a', 62) + ".", 4)) + "ab";

    private readonly Scratch _scratch = new();

    public static TheoryData<string> Lines =>
    [
        "server s NAME:80", "server s ipv4@NAME:80", "server-template s 2 NAME:80", "log NAME:514 local0",
        "log tcp@NAME:514 local0", "bind NAME:81", "source NAME", "dispatch NAME:80", "acl a src NAME",
        "option forwardfor except NAME", "server s 127.0.0.1:1 check addr NAME", "server s 127.0.0.1:1 socks4 NAME:1",
        "server s 127.0.0.1:1 agent-check agent-port 1 agent-addr NAME", "peers p\n peer other NAME:1024",
        "mailers m\n mailer one NAME:25", "resolvers r\n nameserver n NAME:53", "ring r\n server s NAME:514",
    ];

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [MemberData(nameof(Lines))]
    public void Name_ThatHasGone_StopsOnlyARunWithoutACluster_AndACommitUnlessAServerHadIt(string line)
    {
        Assert.Null(Load(Tolerance(line, isRunByCluster: false)));
        Assert.Null(Load(Tolerance(line, isCommit: true)));
        Assert.Null(Load(Tolerance(line, isCommit: true, served: "")));
        bool isServers = line.StartsWith("server", StringComparison.Ordinal) && line.Contains("NAME:80");
        Assert.Equal(isServers, Load(Tolerance(line, isCommit: true, served: line)) is not null);
        var warning = Load(Tolerance(line))!.First(static d => d.Text.Contains(Gone, StringComparison.Ordinal));
        Assert.Equal((Severity.Warning, true), (warning.Severity, warning.Advisory));
    }

    [Fact]
    public void NameInAnAcl_ThatHasGone_KeepsItsLastAddress_AndStopsAStartWithoutOne()
    {
        const string Line = "http-request deny if { src localhost NAME }";
        string names = _scratch["store/resource/names"];
        Assert.Null(Load(Tolerance(Line, names: names)));
        Assert.Equal(["localhost 127.0.0.1"], File.ReadAllLines(names));
        Assert.Equal(FilePermissions.UserBits, File.GetUnixFileMode(_scratch["store"]));

        File.AppendAllText(names, $"{Gone} 192.0.2.7\n");
        Assert.Contains(Load(Tolerance(Line, names: names))!,
            static d => d.Text.Contains("stands for 192.0.2.7", StringComparison.Ordinal));
        Assert.NotNull(Load(Tolerance("log NAME:514 local0", names: _scratch["none"])));
    }

    [Fact]
    public void Address_ThatIsMistyped_StaysAnError() => Assert.Null(Load(Tolerance("acl a src 10.0.0.1/33")));

    [Fact]
    public void BindAddress_MayBeMissing_UnlessACommitAddsIt()
    {
        var address = IPAddress.Parse("192.0.2.1");
        const string Line = "bind 192.0.2.1:80";
        Assert.True(Tolerance(Line).MayLack(address));
        Assert.True(Tolerance(Line, isCommit: true, served: Line).MayLack(address));
        Assert.False(Tolerance(Line, isCommit: true, served: "bind 192.0.2.2:80").MayLack(address));
        Assert.False(Tolerance(Line, isCommit: true).MayLack(address));
    }

    [Theory]
    [InlineData("192.0.2.7", "192.0.2.7")]
    [InlineData("0.0.0.0", null)]
    [InlineData("-", null)]
    public void Server_WhoseNameHasGone_KeepsItsAddressAtAReload(string listed, string? kept)
    {
        var tolerance = Tolerance("server s NAME:80");
        var config = ConfigurationLoader.Load([_scratch["cfg"]], tolerance.Options).Config!;
        var found = tolerance.Resolve(config, () => $"1\n2 l 1 s {listed} 2 0 1 1 2 1 0 2 0 0 0 0 {Gone} 80 - 0 0\n");
        Assert.Equal(kept, found.Addresses[0]?.ToString());
        Assert.Equal([0], found.Unresolved);
    }

    private static string Text(string line) => $"listen l\n mode http\n bind :80\n {line.Replace("NAME", Gone)}\n";

    /// <summary>Returns the messages, or null if the load has failed.</summary>
    private List<Diagnostic>? Load(StartTolerance tolerance)
    {
        var loaded = tolerance.Judge(ConfigurationLoader.Load([_scratch["cfg"]], tolerance.Options));
        if (loaded.Config is null || tolerance.Resolve(loaded.Config, static () => null) is not { Failed: false } found)
        {
            return null;
        }

        return [.. loaded.Diagnostics, .. found.Diagnostics];
    }

    private StartTolerance Tolerance(
        string line, bool isRunByCluster = true, bool isCommit = false, string? served = null, string? names = null)
    {
        string file = _scratch["cfg"];
        string? tree = served is null ? null : _scratch["served"];
        File.WriteAllText(file, Text(line));
        if (served is not null)
        {
            File.WriteAllText(_scratch["content"], Text(served));
            var entries = new Dictionary<string, TreeEntry> { [file] = new(TreeKind.File, _scratch["content"]) };
            File.WriteAllBytes(tree!, new FileTree(entries).ToBytes(tree!));
        }

        var options = new LoadOptions { RefusesDamagedPem = isCommit, KnownNames = names is null ? null : new(names) };
        return new(isRunByCluster, isCommit, tree, [file], options);
    }
}
