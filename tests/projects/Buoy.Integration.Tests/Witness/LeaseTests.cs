using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Buoy.Features.Demo.Lab;
using Buoy.Features.Witness;
using Buoy.Features.Witness.Protocol;
using Buoy.Integration.Tests;

namespace Buoy.Integration.Tests;

/// <summary>
/// Two real nodes whose witness is a Lease on two API servers: mocks, or the programs in the folder that
/// <c>BUOY_KUBERNETES</c> names.
/// </summary>
public sealed class LeaseTests(ITestOutputHelper output) : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-lease").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Long(Tier.RealTime)]
    public void Lease_ThatMayNotBeUpdated_IsRefusedWithTheCure()
    {
        using var c = LabCluster.Running();
        string at = c.World.Network.Dns;
        _ = Start(c, at, "PUT");
        string secret = File.ReadAllText(Path.Combine(_folder, "secret.json"));
        c.World.InNode(c.First, ["tee", "/run/secret.json"], secret).Require("secret");
        Refused(c.World.Buoy(c.First, null, ["crm", "cluster", "witness", "lease", "/run/secret.json", at]),
            "Allow the verb 'update'");
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Lease_ThroughACutAHungServerAndACrash_LeavesOneOwner()
    {
        using var c = LabCluster.Running(LabCluster.WithToken(1000));
        string at = c.World.Network.Dns;
        var servers = Start(c, at, "PATCH");
        string secret = File.ReadAllText(Path.Combine(_folder, "secret.json"));
        LabResult Add(string json, params string[] to)
        {
            c.World.InNode(c.First, ["tee", "/run/secret.json"], json).Require("secret");
            return c.World.Buoy(c.First, null, ["crm", "cluster", "witness", "lease", "/run/secret.json", .. to]);
        }

        using var stranger = Certificate(at);
        Refused(Add("kind: Secret", at), "line 1 is not JSON");
        Refused(Add("{}", at), "it has no metadata.namespace");
        Refused(Add(secret, $"{c.World.Network.Vip}"), "a floating IP of this cluster");
        Refused(Add(secret, at, $"{at}:6445"), ":6445: Connection refused");
        Refused(Add(With(secret, "token", "wrong"), at), "401 Unauthorized");
        Refused(Add(With(secret, "ca.crt", stranger.ExportCertificatePem()), at), "certificate");
        Assert.DoesNotContain("Witness", c.Status(c.First));

        Add(secret, at, $"{at}:6444").Require("witness lease");
        string h = c.Holder(), o = c.Other(h);
        void Says(string node, string text) =>
            c.WaitFor(() => c.Status(node).Contains(text, StringComparison.Ordinal), $"{node} says: {text}");
        void Mark(string what) => output.WriteLine($"{what}: outage {c.Client!.EndInterval(what).OutageMs:F0} ms");
        Says(h, "both nodes reach it");

        // Nobody takes a Lease that it has known for less than a token, and nothing tells when that is over.
        Thread.Sleep(3000);
        using var owners = new GuardTests.Owners(c);
        Mark("begin");

        c.World.Split(true);
        Says(h, "has the right to serve");
        Says(o, "may not serve");
        Mark("all cut");

        servers.StandardInput.WriteLine();
        servers.StandardInput.Flush();
        Assert.Equal("hangs", servers.StandardOutput.ReadLine());
        c.World.Crash(h);
        c.WaitFor(() => c.World.OwnerNodes().Contains(o), "the other node has the address");
        Assert.True(c.Client!.WaitUp(20_000), c.Logs());
        Mark("a server hangs, H crashes");
        owners.AssertOneAtATime();
    }

    [Theory]
    [InlineData("""{"metadata":{"resourceVersion":"1"},"spec":{"holderIdentity":"cp1"}}""", "held by 'cp1'")]
    [InlineData("""{"metadata":{"resourceVersion":"1","annotations":{"buoy/cluster":"b"}}}""", "the cluster b")]
    [InlineData("""{"metadata":[]}""", "expected a Lease")]
    public void Lease_OfSomebodyElse_IsRefused(string lease, string message) => Assert.Contains(message,
        Assert.Throws<FormatException>(() => LeaseJson.Reserve(JsonNode.Parse(lease)!.AsObject(), "a")).Message);

    [Fact]
    public void Terms_WrittenAndRead_AreTheSame()
    {
        var write = new WriteLease("7", new(2, 300, IsLong: true, IsWanted: true));
        Assert.Equal(new("7", write.Spec), LeaseJson.Read(LeaseJson.Patch(write)));
    }

    [Fact]
    public void Address_WithoutPorts_HasTheUsualOne() => Assert.Equal("kubernetes://a:6443,[::1]:6443,b:443/n/l",
        LeaseAddress.Parse("kubernetes://a,::1,b:443/n/l").ToString());

    private static void Refused(LabResult result, string message)
    {
        Assert.Contains(message, result.Errors);
        Assert.Equal(1, result.Status);
    }

    private static string With(string secret, string key, string value)
    {
        var json = JsonNode.Parse(secret)!;
        json["data"]![key] = Convert.ToBase64String(Encoding.UTF8.GetBytes(value));
        return json.ToJsonString();
    }

    private static X509Certificate2 Certificate(string address)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=kubernetes", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Parse(address));
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    private Process Start(LabCluster c, string address, string refused)
    {
        using var own = Certificate(address);
        File.WriteAllText(Path.Combine(_folder, "server.crt"), own.ExportCertificatePem());
        File.WriteAllText(Path.Combine(_folder, "server.key"), own.GetECDsaPrivateKey()!.ExportECPrivateKeyPem());
        string scripts = Path.Combine(SharedData.Repository, "tests/cluster/kubernetes");
        var servers = c.World.StartInHost("dns-01", Environment.GetEnvironmentVariable("BUOY_KUBERNETES") is { } real
            ? ["bash", $"{scripts}/real.sh", _folder, address, real]
            : [SharedData.RequireProgram("python3"), $"{scripts}/mock.py", _folder, address, refused]);
        return servers.StandardOutput.ReadLine() == "ready" ? servers
            : throw new InvalidOperationException(servers.StandardError.ReadToEnd());
    }
}
