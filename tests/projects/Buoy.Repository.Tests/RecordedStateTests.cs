using System.Diagnostics;
using System.Net;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Merging;
using Buoy.Cib.Persistence;
using Buoy.Features.Alerts;
using Buoy.Features.Kubernetes;
using Buoy.Features.Witness;
using Buoy.Features.Witness.Protocol;
using Buoy.Linux.Files;
using Buoy.Membership.Host;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;
using Buoy.Service;
using Buoy.Tls.Sharing;

namespace Buoy.Repository.Tests;

/// <summary>
/// What a node and a witness of a release stored opens whole. tests/released/record-state.sh ran
/// that program to get the files.
/// </summary>
public abstract class RecordedStateTests : IDisposable
{
    private static readonly string Released = Path.Combine(SharedData.Repository, "tests", "released");
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-state-").FullName;
    private readonly Recorded _recorded;

    /// <param name="Issued">When the ACME certificate was made, in seconds since 1970.</param>
    private sealed record Recorded(string Release, string[] Resources, ulong Ring, string WitnessKey, long Issued)
    {
        public long AccountMade { get; init; } = Issued;
    }

    private RecordedStateTests(Recorded recorded)
    {
        _recorded = recorded;
        string stored = Path.Combine(Released, recorded.Release, "state");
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
        var load = new CibStore(Copy("cib"), DirectorySync.Sync).Load();
        Assert.Empty(load.Messages);
        Assert.True(XNode.DeepEquals(CibDocument.Parse(stored).Root, load.Document!.Root));
        Assert.Empty(load.Document.Validate());
        Assert.Equal(_recorded.Resources, new CibResources(load.Document.Root).Primitives.Select(static p => p.Id));
    }

    [Fact]
    public void RingNumber_IsGoneOnFrom() => Assert.Equal(_recorded.Ring, new RingSeqFile(_folder, 2).Load());

    [Fact]
    public void Stations_OpenWhole()
    {
        var table = new NodeMacTable();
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
        Assert.Equal(_recorded.WitnessKey, Convert.ToBase64String(cluster.Key));

        // With another id the next write would make a second file, and the old owner could come back from the first.
        store.Write(cluster);
        Assert.Single(Directory.GetFiles(Copy("witness"), "*.cluster"));
    }

    [Fact]
    public void Acme_OpensWhole()
    {
        var secrets = new SharedSecrets();
        Assert.Null(secrets.Load(Copy("acme"), DateTimeOffset.FromUnixTimeSeconds(_recorded.Issued)));
        Assert.Equal(
            [
                ("account:4f59950021df22867d2a6e27063d0a8a", _recorded.AccountMade, long.MaxValue),
                ("certificate:a74644315eeacb075c3734cb18eee496", _recorded.Issued, _recorded.Issued + 3_153_600_000),
            ],
            secrets.All.Where(static s => s.Name.Split(':')[0] is "account" or "certificate")
                .Select(static s => (s.Name, s.Version, s.Until)).Order());
        Assert.Equal(File.ReadLines(Copy("acme")).Order(), secrets.All.Select(static s => s.Line.TrimEnd()).Order());
    }

    /// <summary>A secret's name is a digest of the configuration: made otherwise, all would be ordered again.</summary>
    [Fact]
    public Task Acme_OfABalancerWithoutFiles_GivesItTheStoredCertificate() =>
        AssertCertificateIsTaken("acme.cfg", "acme", Copy("balancer.sock"));

    private async Task AssertCertificateIsTaken(string configuration, string store, string? clusterSocket)
    {
        string program = Environment.GetEnvironmentVariable("BUOY_PROGRAM") is { Length: > 0 } named ? named
            : Path.Combine(SharedData.Repository, "out", "buoy");
        Assert.SkipUnless(File.Exists(program), "the program is not built: ./buoy build, or BUOY_PROGRAM");
        var stored = File.ReadLines(Copy(store)).Select(static l => SharedSecret.Read(l)!)
            .Single(static s => s.Name.StartsWith("certificate:", StringComparison.Ordinal));
        string[] words = ["balancer", "-db", "-f", Path.Combine(Released, configuration)];
        using var balancer = Process.Start(new ProcessStartInfo(Path.GetFullPath(program), words)
        {
            WorkingDirectory = _folder, RedirectStandardError = true,
            Environment = { ["BUOY_BALANCER_SOCKET"] = clusterSocket },
        })!;
        var said = balancer.StandardError.ReadToEndAsync();
        bool written = SpinWait.SpinUntil(() => File.Exists(Copy("app.pem")) || balancer.HasExited, 60_000)
            && !balancer.HasExited;
        balancer.Kill();
        string log = await said;
        Assert.True(written, $"the balancer did not take the certificate:\n{log}");
        Assert.Equal(stored.Text, File.ReadAllText(Copy("app.pem")));
    }

    private void AssertClientIsKnown()
    {
        using var files = new ClientFiles(Copy("clients"), Assert.Fail);
        var flow = Assert.Single(files.Load("vip", IPAddress.Parse("10.9.0.20")));
        Assert.Equal("10.9.0.3:40000 to 80", $"{flow.Address(true)}:{flow.ClientPort} to {flow.Port}");
    }

    private string Copy(string file) => Path.Combine(_folder, file);

    public sealed class SecondRelease() : RecordedStateTests(
        new("6d3d760d", ["vip"], 9, "JTWy4TuJ1tgJ47Fw2EUgMhFSFZ4id0lv1wuGNQC/31w=", 1_798_305_981));

    /// <summary>Its journal and files are opened in the cluster's tests.</summary>
    public sealed class ThirdRelease() : RecordedStateTests(
        new("b901071d", ["vip", "lb"], 5, "qm8YmUlv0Xj+Pu9OYlEdKxsX5JALEW+g3wuSj9lFoXU=", 1_798_531_587))
    {
        [Fact]
        public void Clients_OpenWhole() => AssertClientIsKnown();

        [Fact]
        public Task AcmeState_OfABalancerWithoutACluster_GivesItTheStoredCertificate() =>
            AssertCertificateIsTaken("acme-alone.cfg", "account.key.state", null);
    }

    /// <summary>Its journal, files and run directory are opened in the cluster's tests.</summary>
    public sealed class FourthRelease() : RecordedStateTests(
        new("44f5f870", ["vip", "lb"], 69, "VnE4tJFJsNrX6BvswXgng2FyKBLN11K7R4Bo4VMjNGA=", 1_798_717_588))
    {
        [Fact]
        public void Clients_OpenWhole() => AssertClientIsKnown();

        [Fact]
        public Task AcmeState_OfABalancerWithoutACluster_GivesItTheStoredCertificate() =>
            AssertCertificateIsTaken("acme-alone.cfg", "account.key.state", null);

        [Fact]
        public void ChangeHistory_OpensWhole()
        {
            var cib = XElement.Load(Copy("cib/cib.xml"));
            var stored = cib.Descendants("change_history").Single();
            Assert.NotEmpty(stored.Elements("change"));
            Assert.Equal(stored.ToString(), CibHistory.TakeFrom(cib).ToXml().ToString());
        }

        /// <summary>With another key or other lines, a new pod could not join the pods of the release.</summary>
        [Fact]
        public void Pod_DerivesTheStoredKeyAndResources()
        {
            File.WriteAllText(Copy("secret"), new string('0', 64));
            byte[] stored = File.ReadAllBytes(Copy("authkey"));
            var key = new RingKey(Copy(""));
            key.Derive(Copy("secret"));
            Assert.Equal(stored, key.Current);
            Assert.Null(key.Next);
            Assert.Equal(File.ReadAllText(Copy("kubernetes.crm")),
                new ControlPlane(["10.8.0.20"], ["cp1=10.8.0.1"], null, null, null).ClusterCrm);
        }
    }

    /// <summary>Its journal, files and run directory are opened in the cluster's tests.</summary>
    public sealed class FifthRelease() : RecordedStateTests(
        new("33c0b20d", ["vip", "lb"], 69, "zsvICdTZG/DL/h+2jl3Ka+jTgX9EUOANIu4xVJ+W9oM=", 1_798_784_569))
    {
        [Fact]
        public void Clients_OpenWhole() => AssertClientIsKnown();

        [Fact]
        public Task AcmeState_OfABalancerWithoutACluster_GivesItTheStoredCertificate() =>
            AssertCertificateIsTaken("acme-alone.cfg", "account.key.state", null);

        [Fact]
        public void Pod_GoesOnWithTheStoredRotation()
        {
            File.WriteAllText(Copy("secret"), "1".PadLeft(64, '0'));
            byte[] current = File.ReadAllBytes(Copy("authkey")), next = File.ReadAllBytes(Copy("authkey.next"));
            var key = new RingKey(Copy(""));
            key.Derive(Copy("secret"));
            Assert.Equal(current, key.Current);
            Assert.Equal(next, key.Next);
        }
    }

    /// <summary>Its journal, files and run directory are opened in the cluster's tests.</summary>
    public sealed class SixthRelease() : RecordedStateTests(
        new("f1068cb9", ["vip", "lb"], 69, "MpGed8rRiWUsjH4rJ7k/DXNcwwDPbX/rmEB8SBTLZsM=", 1_798_832_084))
    {
        [Fact]
        public void Clients_OpenWhole() => AssertClientIsKnown();

        [Fact]
        public Task AcmeState_OfABalancerWithoutACluster_GivesItTheStoredCertificate() =>
            AssertCertificateIsTaken("acme-alone.cfg", "account.key.state", null);
    }

    /// <summary>Its journal, files and run directory are opened in the cluster's tests.</summary>
    public sealed class SeventhRelease() : RecordedStateTests(
        new("fd56a343", ["vip", "lb"], 69, "QTynUMVC9/jJbfoU0NJ2o0a3uviurPBCcEIRyT4akJM=", 1_798_899_148)
        {
            AccountMade = 1_798_899_149,
        })
    {
        [Fact]
        public void Clients_OpenWhole() => AssertClientIsKnown();

        [Fact]
        public Task AcmeState_OfABalancerWithoutACluster_GivesItTheStoredCertificate() =>
            AssertCertificateIsTaken("acme-alone.cfg", "account.key.state", null);
    }

    /// <summary>Its journal, files and run directory are opened in the cluster's tests.</summary>
    public sealed class EighthRelease() : RecordedStateTests(
        new("d6e402c7", ["vip", "lb"], 69, "/HCbafJt5EF0qm8EGHg9c6nAEhSTmey2g+SQ7PhSesA=", 1_799_000_401))
    {
        [Fact]
        public void Clients_OpenWhole() => AssertClientIsKnown();

        [Fact]
        public Task AcmeState_OfABalancerWithoutACluster_GivesItTheStoredCertificate() =>
            AssertCertificateIsTaken("acme-alone.cfg", "account.key.state", null);
    }

    /// <summary>Its journal, files and run directory are opened in the cluster's tests.</summary>
    public sealed class NinthRelease() : RecordedStateTests(
        new("bc45cb08", ["vip", "lb"], 69, "ZTkhIZtPUCF0bahWdCT/t0g/H8EMeaKX9fTIEAD9mOU=", 1_799_088_021))
    {
        [Fact]
        public void Clients_OpenWhole() => AssertClientIsKnown();

        [Fact]
        public Task AcmeState_OfABalancerWithoutACluster_GivesItTheStoredCertificate() =>
            AssertCertificateIsTaken("acme-alone.cfg", "account.key.state", null);

        [Fact]
        public void Probe_OpensWhole()
        {
            var probes = new ProbeSettings(XElement.Load(Copy("cib/cib.xml")));
            Assert.Empty(probes.Errors);
            var probe = Assert.Single(probes.Valid.Values);
            Assert.Equal("http://www.example.com/a 10.9.0.20 200", $"{probe.Url} {probe.Address} {probe.Status}");
        }
    }

    /// <summary>Its journal, revisions and run directory are opened in the cluster's tests.</summary>
    public sealed class TenthRelease() : RecordedStateTests(
        new("6399b30e", ["vip", "lb"], 69, "PB0nP9YASYHTu8RuXPhZh8oLiw1lJxRXZ47qyf668lY=", 1_799_215_686))
    {
        [Fact]
        public void Clients_OpenWhole() => AssertClientIsKnown();

        [Fact]
        public Task AcmeState_OfABalancerWithoutACluster_GivesItTheStoredCertificate() =>
            AssertCertificateIsTaken("acme-alone.cfg", "account.key.state", null);

        [Fact]
        public void Alerts_OpenWhole()
        {
            var store = new AlertStore(Copy(""));
            Assert.Null(store.LoadProblem);
            Assert.Equal("http://user:throwaway@10.9.0.3:1/hook", Assert.Single(store.Read().Recipients).Target);
        }
    }

    /// <summary>Its journal, commits and run directory are opened in the cluster's tests.</summary>
    public sealed class EleventhRelease() : RecordedStateTests(
        new("73a14406", ["vip", "lb"], 69, "nepYHXrBX86oUXmVcZdQtr47OBM/bp8B77TDWNXZS2A=", 1_799_589_268))
    {
        [Fact]
        public void Clients_OpenWhole() => AssertClientIsKnown();

        [Fact]
        public Task AcmeState_OfABalancerWithoutACluster_GivesItTheStoredCertificate() =>
            AssertCertificateIsTaken("acme-alone.cfg", "account.key.state", null);

        [Fact]
        public void Alerts_OpenWhole()
        {
            var store = new AlertStore(Copy(""));
            Assert.Null(store.LoadProblem);
            Assert.Equal("http://user:throwaway@10.9.0.3:1/hook", Assert.Single(store.Read().Recipients).Target);
        }
    }
}
