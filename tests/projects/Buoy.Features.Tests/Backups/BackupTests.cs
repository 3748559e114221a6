using Buoy.Cib;
using Buoy.Features.Backups;
using Buoy.Features.Demo.Lab;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Tests;

public sealed class BackupTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("backup").FullName;

    public BackupTests() => Sh("mkdir etc live; mkdir -m 700 archive; echo key >archive/1; echo other >archive/2; "
        + "ln -s ../archive/1 live/pem; ln -s $PWD/live/pem etc/site; ln -s . etc/loop");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Archive_HasWhatLinksLeadTo_AndTheModesAboveIt()
    {
        var items = BackupArchive.Read(new MemoryStream(Archive())).Items.ToDictionary(static i => i.Path);
        Assert.Equal("../archive/1", items[$"{_root}/live/pem"].Link);
        Assert.Equal("key\n"u8, items[$"{_root}/archive/1"].Content!);
        Assert.Equal((UnixFileMode)0b111_000_000, items[$"{_root}/archive"].Permissions.Mode);
        Assert.DoesNotContain($"{_root}/archive/2", items.Keys);
    }

    [Fact]
    public void Archive_ThatIsCutOff_IsRefused()
    {
        byte[] whole = Archive();
        Assert.Throws<FormatException>(() => BackupArchive.Read(new MemoryStream(whole[..(whole.Length * 2 / 3)])));
    }

    [Fact]
    public void Archive_OfTar_OpensWhole_AndOneOfALaterFormatIsRefused()
    {
        Sh("ln archive/1 hard; tar -czf old archive/1 hard; echo format 2 >buoy-backup; tar -czf new buoy-backup");
        using FileStream old = File.OpenRead($"{_root}/old"), later = File.OpenRead($"{_root}/new");
        Assert.Equal([("/archive/1", 4), ("/hard", 4)],
            BackupArchive.Read(old).Items.Select(static i => (i.Path, i.Content!.Length)));
        Assert.Contains("format 2", Assert.Throws<FormatException>(() => BackupArchive.Read(later)).Message);
    }

    [Theory]
    [InlineData("gnu")]
    [InlineData("pax")]
    public void Archive_WithASparseEntry_IsRefused(string format)
    {
        Sh($"truncate -s 1M holes; tar --format {format} -Sczf sparse holes");
        using var file = File.OpenRead($"{_root}/sparse");
        Assert.Throws<FormatException>(() => BackupArchive.Read(file));
    }

    [Fact]
    public void Archive_WithANulInAPath_IsRefused()
    {
        using var bytes = new MemoryStream();
        BackupArchive.Write(bytes, new([new("/a\0b", new(0, "root", "root"), [])], new Dictionary<string, string>()));
        Assert.Throws<FormatException>(() => BackupArchive.Read(new MemoryStream(bytes.ToArray())));
    }

    [Fact]
    public void Restore_NamesTheDirectoryThatALinkReplaces_AndRefusesOneInAFilesPlace()
    {
        Sh("mkdir -p here/inner");
        var (link, warnings) = (new BackupItem($"{_root}/here", new(0, "", ""), null, "live"), new List<string>());
        Assert.Throws<IOException>(() => new RestorePlan([link with { Content = [], Link = null }]));
        new RestorePlan([link]).Run($"{_root}/aside", warnings.Add);
        Assert.Contains("here.before-restore", Assert.Single(warnings));
        Assert.True(Directory.Exists($"{_root}/here.before-restore/inner"));
    }

    [Fact]
    public void Archive_NamesItsNode_AndOneOfAnEarlierReleaseNone()
    {
        foreach (var origin in new BackupOrigin?[] { new("lb1", "192.0.2.1"), new("lb1", ""), null })
        {
            using var bytes = new MemoryStream();
            BackupArchive.Write(bytes, new([], new Dictionary<string, string>()) { Origin = origin });
            Assert.Equal(origin, BackupArchive.Read(new MemoryStream(bytes.ToArray())).Origin);
        }
    }

    [Fact]
    public void Directory_ThatIsTooLarge_IsNamedAndNotRead()
    {
        Sh("mkdir logs; truncate -s 600M logs/1 logs/2; ln -s ../logs etc/logs");
        Assert.Contains($"{_root}/logs has 1200 MiB", Assert.Throws<IOException>(Archive).Message);
    }

    [Fact]
    public void Unit_NeedsItsProgramAndItsVariables() => Assert.Equal(["/usr/sbin/nginx", "/etc/default/nginx"],
        NamedPaths.InUnit("ExecStart={ path=/usr/sbin/nginx ; argv[]=/usr/sbin/nginx -c /etc/a ; pid=0 }\n"
            + "EnvironmentFiles=/etc/default/nginx (ignore_errors=yes)\n"));

    [Theory]
    [InlineData("if ! grep -q sed /a; then cat /b | tr a b; fi", "grep cat tr")]
    [InlineData("sed=$(date); /bin/grep sed", "date")]
    public void Script_RunsTheProgramsThatBeginItsCommands(string line, string programs) =>
        Assert.Equal(programs, string.Join(' ', NamedPaths.ProgramsWithoutPath(line).Select(Path.GetFileName)));

    [Theory]
    [InlineData("true", "0", true)]
    [InlineData("true", "1", false)]
    [InlineData("false", "0", false)]
    public void Restore_Warns_IfTheServiceFailsOnThisNodeWithQuorum(string quorum, string check, bool fails)
    {
        string cib = $"""
            <cib have-quorum="{quorum}"><configuration><crm_config/><nodes><node id="1" uname="a"/></nodes><resources>
            <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"/>
            <clone id="clone"><meta_attributes id="m"><nvpair id="o" name="service-of" value="address"/>
            </meta_attributes><primitive id="alive" class="ocf" provider="buoy" type="Check"/></clone>
            </resources><constraints/></configuration><status>
            <node_state id="1" uname="a" in_ccm="true" crmd="online" join="member" expected="member">
            <transient_attributes id="1"><instance_attributes id="s"><nvpair id="v" name="alive" value="{check}"/>
            </instance_attributes></transient_attributes></node_state></status></cib>
            """;
        ClusterFacts facts = new(Buoy.Tests.Memberships.Pair, CibDocument.Parse(cib), [], [], [], LocalFacts.Readers);
        string? failure = RestoreCommand.ServiceFailure(new(facts, DateTimeOffset.UnixEpoch));
        Assert.Equal(fails, failure?.Contains("the check alive fails on a") == true);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("""<primitive id="web" class="systemd" type="nginx"/>""", false)]
    public void Restore_OfAStandby_DoesNotWarn_IfItsServiceMayStartLater(string resource, bool fails)
    {
        string cib = $"""
            <cib have-quorum="true"><configuration><crm_config/><nodes><node id="1" uname="a"/></nodes><resources>
            <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"/>{resource}
            <clone id="clone"><meta_attributes id="m"><nvpair id="o" name="check-kind" value="service"/>
            </meta_attributes><primitive id="alive" class="ocf" provider="buoy" type="Check"/></clone>
            </resources><constraints><rsc_location id="l" rsc="address"><rule id="r" score="-20">
            <expression id="e" attribute="alive" operation="eq" value="0"/></rule></rsc_location></constraints>
            </configuration><status>
            <node_state id="1" uname="a" in_ccm="true" crmd="online" join="member" expected="member">
            <transient_attributes id="1"><instance_attributes id="s"><nvpair id="v" name="alive" value="0"/>
            </instance_attributes></transient_attributes></node_state></status></cib>
            """;
        ClusterFacts facts = new(Buoy.Tests.Memberships.Pair, CibDocument.Parse(cib), [], [], [], LocalFacts.Readers);
        Assert.Equal(fails, RestoreCommand.ServiceFailure(new(facts, DateTimeOffset.UnixEpoch)) is not null);
    }

    [Fact]
    public void Restore_Warns_IfTheUnitOfTheActiveNodeDoesNotRun()
    {
        var cib = CibDocument.Parse("""
            <cib have-quorum="true"><configuration><crm_config/><nodes><node id="1" uname="a"/></nodes><resources>
            <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/></resources><constraints/>
            </configuration><status>
            <node_state id="1" uname="a" in_ccm="true" crmd="online" join="member" expected="member">
            <lrm id="1"><lrm_resources><lrm_resource id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="ip_last_0" operation_key="ip_start_0" operation="start" call-id="1" rc-code="0"
            op-status="0" interval="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x"/>
            </lrm_resource></lrm_resources></lrm></node_state></status></cib>
            """);
        var members = Buoy.Tests.Memberships.Pair with { Evidence = [new("a", [], new() { StoppedServices = ["x"] })] };
        ClusterFacts facts = new(members, cib, [], [], [], LocalFacts.Readers);
        Assert.Contains("x does not run on a", RestoreCommand.ServiceFailure(new(facts, DateTimeOffset.UnixEpoch)));
    }

    private byte[] Archive()
    {
        var files = new BackupFiles { Owners = static _ => [] };
        files.AddWhole([_root + "/etc"]);
        using var bytes = new MemoryStream();
        BackupArchive.Write(bytes, new(files.Items, files.Packages));
        return bytes.ToArray();
    }

    private void Sh(string script) => LabProcess.Run(["sh", "-ec", $"cd {_root}; {script}"]).Require(script);
}
