using System.Diagnostics;
using System.Net;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Persistence;
using Buoy.Linux;
using Buoy.Membership.Host;
using Buoy.Membership.Witness;
using Buoy.Network.Guard;
using Buoy.Tls.Sharing;
using Buoy.Witness;

namespace Buoy.House.Tests;

/// <summary>
/// What a node and a witness of the release 6d3d760d stored (format 1) opens whole. tests/released/record-state.sh ran
/// that program to get the files.
/// </summary>
public sealed class SecondReleaseStateTests : IDisposable
{
    private static readonly string Released = Path.Combine(SharedData.Repository, "tests", "released");
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-state-").FullName;

    public SecondReleaseStateTests()
    {
        string stored = Path.Combine(Released, "6d3d760d", "state");
        foreach (string file in RepositoryFiles.Below(stored))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Copy(file))!);
            File.Copy(Path.Combine(stored, file), Copy(file));
        }
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Cib_OpensWhole()
    {
        string stored = File.ReadAllText(Copy("cib/cib.xml"));
        var load = new CibStore(Copy("cib"), FolderSync.Sync).Load();
        Assert.Empty(load.Messages);
        Assert.True(XNode.DeepEquals(CibDocument.Parse(stored).Root, load.Document!.Root));
        Assert.Empty(load.Document.Validate());
        Assert.Equal("vip", (string?)Assert.Single(load.Document.Root.Descendants("primitive")).Attribute("id"));
    }

    [Fact]
    public void RingNumber_IsGoneOnFrom() => Assert.Equal(9ul, new RingSeqFile(_folder, 2).Load());

    [Fact]
    public void Stations_OpenWhole()
    {
        var table = new StationTable();
        Assert.Empty(table.Load(File.ReadAllText(Copy("stations"))));
        var (mac, member) = Assert.Single(table.Members([1]));
        Assert.Equal(("02:00:00:00:00:01", new GuardMember("lb1", true)), (mac.ToString(), member));
        Assert.Equal(
            ((string[])["10.9.0.1", "fd09::1", "fe80::ff:fe00:1"]).Select(IPAddress.Parse), table.Addresses());
    }

    [Fact]
    public void Witness_KnowsItsClusterAndTheOwner()
    {
        using var store = WitnessStore.Open(Copy("witness"))!;
        var cluster = Assert.Single(store.Clusters);
        Assert.Equal(("released", new WitnessRecord(2, false)), (cluster.Name, cluster.Record));
        Assert.Equal("JTWy4TuJ1tgJ47Fw2EUgMhFSFZ4id0lv1wuGNQC/31w=", Convert.ToBase64String(cluster.Key));

        // With another id the next write would make a second file, and the old owner could come back from the first.
        store.Write(cluster);
        Assert.Single(Directory.GetFiles(Copy("witness"), "*.cluster"));
    }

    [Fact]
    public void Acme_OpensWhole()
    {
        var secrets = new SharedSecrets();
        Assert.Null(secrets.Load(Copy("acme"), DateTimeOffset.FromUnixTimeSeconds(1_798_305_981)));
        Assert.Equal(
            [
                ("account:4f59950021df22867d2a6e27063d0a8a", 1_798_305_981, long.MaxValue),
                ("certificate:a74644315eeacb075c3734cb18eee496", 1_798_305_981, 4_951_905_981),
            ],
            secrets.All.Select(static s => (s.Name, s.Version, s.Until)).Order());
        Assert.Equal(File.ReadLines(Copy("acme")).Order(), secrets.All.Select(static s => s.Line.TrimEnd()).Order());
    }

    /// <summary>A secret's name is a digest of the configuration: made otherwise, all would be ordered again.</summary>
    [Fact]
    public async Task Acme_OfABalancerWithoutFiles_GivesItTheStoredCertificate()
    {
        string program = Environment.GetEnvironmentVariable("BUOY_PROGRAM") is { Length: > 0 } named ? named
            : Path.Combine(SharedData.Repository, "out", "buoy");
        Assert.SkipUnless(File.Exists(program), "the program is not built: ./buoy build, or BUOY_PROGRAM");
        string[] words = ["balancer", "-db", "-f", Path.Combine(Released, "acme.cfg")];
        using var balancer = Process.Start(new ProcessStartInfo(Path.GetFullPath(program), words)
        {
            WorkingDirectory = _folder, RedirectStandardError = true,
            Environment = { ["BUOY_BALANCER_SOCKET"] = Copy("balancer.sock") },
        })!;
        var said = balancer.StandardError.ReadToEndAsync();
        bool written = SpinWait.SpinUntil(() => File.Exists(Copy("app.pem")) || balancer.HasExited, 60_000)
            && !balancer.HasExited;
        balancer.Kill();
        string log = await said;
        Assert.True(written, $"the balancer did not take the certificate:\n{log}");
        var stored = File.ReadLines(Copy("acme")).Select(static l => SharedSecret.Read(l)!)
            .Single(static s => s.Name.StartsWith("certificate:", StringComparison.Ordinal));
        Assert.Equal(stored.Text, File.ReadAllText(Copy("app.pem")));
    }

    private string Copy(string file) => Path.Combine(_folder, file);
}
