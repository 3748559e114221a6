using System.Text;
using Buoy.Cib;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;
using Buoy.Features.Machine;

namespace Buoy.Integration.Tests;

/// <summary>The commands name what is wrong with a file, and neither change nor reveal its content.</summary>
public sealed class BadInputTests : IDisposable
{
    private const string Instance = "vrrp_instance a {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n";
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory();

    public BadInputTests() => Write("cib.xml", CibDocument.Empty().ToXml());

    [Theory]
    [InlineData("crm_verify -V -x f", "<cib>", "<a>", "more than 256 levels")]
    [InlineData("crm_simulate -x f", "<cib>", "<a>", "more than 256 levels")]
    [InlineData("cibadmin -R -x f", "<cib>", "<a>", "more than 256 levels")]
    [InlineData("migrate f", "apiVersion: v1\na: ", "[", "line 2: it is nested more than 100 levels")]
    [InlineData("migrate f", "", "a {\n", "line 33: braces are nested")]
    [InlineData("crm configure load update f", "", "a log\n", "stopped after 100 wrong lines")]
    [InlineData("migrate f", Instance + "10.99.0.050\n}\n}", "", "line 5: '10.99.0.050' is no address")]
    [InlineData("migrate f", Instance + "10.99.0.50 # ö\n}\nnotify /ö\n}", "", "line 7: expected UTF-8")]
    [InlineData("crm -f .", "", "", "is a directory")]
    [InlineData("crm configure load update .", "", "", "is a directory")]
    [InlineData("cluster --test -c .", "", "", "is a directory")]
    public void WrongFile_IsRefusedWithItsCause(string command, string start, string repeated, string cause)
    {
        Write("f", start + string.Concat(Enumerable.Repeat(repeated, 100_000)));
        var result = Run(command);
        Assert.NotEqual(0, result.Status);
        Assert.Contains(cause, result.Errors + result.Output);
    }

    [Theory]
    [InlineData("migrate f")]
    [InlineData("cluster --test -c f")]
    [InlineData("crm_verify -x f")]
    public void HugeFile_IsRefused(string command)
    {
        using (var sparse = File.Create($"{_directory}/f"))
        {
            sparse.SetLength(3L << 30);
        }

        Assert.Contains("too large, expected at most", Run(command).Errors);
    }

    [Fact]
    public void KeepalivedConf_WithLatin1InAnUnusedWord_IsConverted()
    {
        Write("f", "global_defs {\nrouter_id Köln\n}\n" + Instance + "10.99.0.50\n}\n}");
        Assert.Contains("ip=10.99.0.50", Run("migrate f").Output);
    }

    [Fact]
    public void CrmFile_InLatin1_GetsAWarning()
    {
        Write("f", "# ö\nproperty cluster-name=Köln\n");
        Assert.StartsWith("WARNING: 2: bytes that are not UTF-8", Run("crm configure load update f").Output);
    }

    [Fact]
    public void Report_KeepsOnlyTheProgramOfACommand()
    {
        Write("f", """
            property stonith-enabled=false
            primitive a ocf:buoy:Check params script="curl -H \"A: b\" -u admin:Hidden x"
            primitive b ocf:buoy:Notify params on_active="A=Hidden b" on_stop="/bin/true" on_fault="mysql -pHidden"
            """);
        Run("crm configure load update f").Require("load");
        Run("crm_report -f 2026-01-01 --no-search --as-directory --dest r").Require("report");
        string all = string.Concat(
            Directory.GetFiles($"{_directory}/r", "*", SearchOption.AllDirectories).Select(File.ReadAllText));
        Assert.DoesNotContain("Hidden", all);
        Assert.Contains("\"curl ******\"", all);
        Assert.Contains("\"/bin/true\"", all);
    }

    [Theory]
    [InlineData("0.0.0.0:9665")]
    [InlineData("[::]:9665")]
    public void Console_BeyondLoopback_IsRefusedDespiteAPassword(string listen) => Assert.Contains("expected loopback",
        LabProcess.Run(["env", "BUOY_CONSOLE_PASSWORD=word", LabCluster.Binary(), "console", "--listen", listen])
            .Errors);

    [Fact]
    public void CloudInit_OfAnOpenRingAndTheExamplesLogin_GivesBothNodesTheSameSecrets()
    {
        var example = ExampleFiles.Load();
        Write("corosync.conf", example.CorosyncConf.Replace("aes256", "none").Replace("sha256", "none"));
        Write("cluster.crm", "");
        Write("haproxy.cfg", example.HaproxyCfg);
        Assert.Contains("without a nodelist", Run("cluster --test -c corosync.conf").Errors);
        string first = UserData("lb1");
        Assert.Matches(@"stats auth admin:[0-9a-f]{32}\n", first);
        Assert.Matches(@"crypto_cipher: aes256\s+crypto_hash: sha256\s+interface", first);
        Assert.Equal(first, UserData("lb2").Replace("'lb2'", "'lb1'"));

        File.Delete($"{_directory}/authkey");
        Assert.DoesNotContain(first.Split("stats auth ")[1].Split('\n')[0], UserData("lb1"));

        string UserData(string node) => Run($"cloud-init {node}").Require("cloud-init").Output;
    }

    [Fact]
    public void Migrate_IntoADirectory_MakesOneKey()
    {
        Write("f", Instance + "10.99.0.50\n}\n}");
        const string Command = "migrate f --into new --node lb1=10.99.0.1 --node lb2=10.99.0.2";
        _ = Run(Command);
        byte[] key = File.ReadAllBytes($"{_directory}/new/authkey");
        _ = Run(Command);
        Assert.Equal(key, File.ReadAllBytes($"{_directory}/new/authkey"));
    }

    [Fact]
    public void CloudInit_KeepsAFilePrivate()
    {
        Write("corosync.conf", "totem {\nversion: 2\ncluster_name: c\n}\n"
            + "nodelist {\nnode {\nname: lb1\nnodeid: 1\nring0_addr: 192.0.2.1\n}\n}\n");
        Write("cluster.crm", "");
        Write("haproxy.cfg", "");
        LabProcess.Run(["chmod", "600", $"{_directory}/haproxy.cfg"]).Require("chmod");
        Assert.Matches(@"haproxy\.cfg\W+permissions: .0600", Run("cloud-init lb1").Require("cloud-init").Output);
    }

    [Fact]
    public void Units_QuoteAPrefixWithABlank() => Assert.All(ServiceUnits.All("/opt/my 5%", false, []),
        static unit => Assert.Matches("ExecStart=@?\"/opt/my 5%%/bin/buoy\" ", unit.Text));

    public void Dispose() => _directory.Delete(recursive: true);

    private void Write(string name, string text) => File.WriteAllText($"{_directory}/{name}", text, Encoding.Latin1);

    private LabResult Run(string command) => LabProcess.Run(
        ["env", "-C", _directory.FullName, "CIB_file=cib.xml", LabCluster.Binary(), .. command.Split(' ')]);
}
