using System.Text;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;
using Buoy.Features.Setup;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;

namespace Buoy.Features.Tests;

/// <summary>The files and messages with which a cluster begins.</summary>
public sealed class SetupTests
{
    private static readonly string First = StarterFiles.CorosyncConf("buoy", "one", "192.0.2.1");

    [Fact]
    public void WithNode_ForASecondAndAThird_KeepsVotesRight()
    {
        string second = StarterFiles.WithNode(First, "two", "192.0.2.2");
        string third = StarterFiles.WithNode(second, "three", "192.0.2.3");
        Assert.Equal(["one", "two", "three"], Read(third).Nodes.Select(n => n.Name));
        Assert.Equal([1u, 2, 3], Read(third).Nodes.Select(n => n.NodeId));
        Assert.Equal([false, true, false], ((string[])[First, second, third]).Select(t => t.Contains("two_node: 1")));
        Assert.Equal(second, StarterFiles.WithNode(second, "two", "192.0.2.9"));
    }

    [Fact]
    public void WithNode_ForAFileWithoutNodeList_ChangesNothing()
    {
        string text = ExampleFiles.Load().CorosyncConf;
        Assert.Equal(text, StarterFiles.WithNode(text, "two", "192.0.2.2"));
    }

    [Fact]
    public void StarterFiles_AreRead()
    {
        Assert.Equal("buoy", Read(First).ClusterName);

        // The package makes the account, and this machine may not have it.
        var loaded = Balancer.Loading.ConfigurationLoader.Load(Write(
            StarterFiles.HaproxyCfg.Replace("user haproxy", "user root").Replace("group haproxy", "group root")));
        Assert.NotNull(loaded.Config);
        Assert.Empty(loaded.Diagnostics);
    }

    [Fact]
    public void JoinCode_AsTyped_OpensWhatItsOwnSealed()
    {
        var code = JoinCode.Create();
        byte[] salt = [1, 2, 3], message = Encoding.UTF8.GetBytes("hello");
        byte[] text = code.Encrypt("request", salt, message);
        string typed = $" {code.ToString().ToLowerInvariant().Replace('-', ' ')}";
        Assert.Equal(message, JoinCode.Parse(typed)!.Open("request", salt, text));
        Assert.Null(code.Open("answer", salt, text));
        Assert.Null(code.Open("request", [1, 2, 4], text));
        Assert.Null(JoinCode.Create().Open("request", salt, text));
        Assert.Null(JoinCode.Parse(code.ToString()[1..]));
    }

    [Fact]
    public void NodeAddress_WithAFloatingAddress_IsInItsNetworkAndNeverItself()
    {
        UdpInterface[] own =
        [
            At("lo", "127.0.0.1", "255.0.0.0"), At("eth0", "198.51.100.1", "255.255.255.0"),
            At("eth1", "192.0.2.20", "255.255.255.0"), At("eth1", "192.0.2.1", "255.255.255.0"),
        ];
        Assert.Equal("192.0.2.1", NodeAddress.Choose(own, UdpAddress.Parse("192.0.2.20")).ToString());
        Assert.Equal("198.51.100.1", NodeAddress.Choose(own, null).ToString());
        Assert.Null(NodeAddress.Choose(own[..1], null));
    }

    [Theory]
    [InlineData("plain\n  text: #'\"\n\nend\n", "content: |")]
    [InlineData("plain\n\ttext \nend\n", "content: ")]
    [InlineData(" first line indented\n", "encoding: b64")]
    [InlineData("no line end", "encoding: b64")]
    [InlineData("# it\u00e2\u0080\u0099s\n", "encoding: b64")]
    public void UserData_HoldsFilesByteForByte(string content, string form)
    {
        string text = UserData.Write("one.example", [new CloudFile("/a", "0644", Encoding.UTF8.GetBytes(content))],
            [["echo", "it's"]], null);
        Assert.Contains(form, text);
        Assert.Contains("- ['echo', 'it''s']\n", text);
        Assert.StartsWith("#cloud-config\nhostname: 'one'\nfqdn: 'one.example'\n", text);
        string written = Yaml(text)["write_files"][0]["content"].ToString();
        Assert.Equal(content, form == "encoding: b64" ? Encoding.UTF8.GetString(Convert.FromBase64String(written))
            : written);
    }

    [Theory]
    [InlineData("#cloud-config\n---\npackages: [vim]\n...\n")]
    [InlineData("#cloud-config\n{\"packages\": [\"vim\"]}\n")]
    [InlineData("#cloud-config\n  packages:\n  - vim")]
    public void UserData_OfTheUsersOwnInAnyForm_IsMerged(string own)
    {
        var merged = Yaml(UserData.Write("one", [], [["true"]], own));
        Assert.Equal(("vim", "true"), ($"{merged["packages"][0]}", $"{merged["runcmd"][0][0]}"));
    }

    [Theory]
    [InlineData("runcmd: []", "line 2: 'runcmd' is written")]
    [InlineData("\"runcmd\": []", "line 2: 'runcmd' is written")]
    [InlineData("- a", "line 2: expected one document")]
    [InlineData("a: 1\n---\nb: 2", "line 4: expected one document")]
    [InlineData("a: [", "expected YAML")]
    public void UserData_OfTheUsersOwn_MayNotHaveOurKeys(string own, string problem) =>
        Assert.Contains(problem, UserData.Problem($"#cloud-config\n{own}\n"));

    [Theory]
    [InlineData("E: Could not get lock /var/lib/apt/lists/lock", "0 2")]
    [InlineData("E: Unable to locate package buoy", "1 1")]
    public void CloudInit_RunsAptAgain_OnlyWhileItsLockIsHeld(string error, string statusAndRuns)
    {
        foreach (string[] command in CloudInitCommand.Commands("buoy").Take(2))
        {
            var directory = Directory.CreateTempSubdirectory("apt");
            string apt = Path.Combine(directory.FullName, "apt-get");
            File.WriteAllText(apt, $"#!/bin/sh\necho >>runs; [ $(wc -l <runs) = 2 ] || ! echo '{error}' >&2\n");
            File.SetUnixFileMode(apt, UnixFileMode.UserRead | UnixFileMode.UserExecute);
            const string Count = """cd "$0"; PATH=$0:$PATH "$@" >/dev/null; echo $? $(wc -l <runs)""";
            string said = LabProcess.Run(["sh", "-c", Count, directory.FullName, .. command]).Output;
            directory.Delete(recursive: true);
            Assert.Equal(statusAndRuns, said.Trim());
        }
    }

    private static YamlDotNet.RepresentationModel.YamlNode Yaml(string text)
    {
        var stream = new YamlDotNet.RepresentationModel.YamlStream();
        stream.Load(new StringReader(text));
        return Assert.Single(stream.Documents).RootNode;
    }

    private static UdpInterface At(string name, string address, string mask) =>
        new(name, 1, UdpAddress.Parse(address)!.Value, UdpAddress.Parse(mask)!.Value, 1500);

    private static CorosyncConfig Read(string text) => CorosyncConfig.Parse(text, "corosync.conf");

    private static string[] Write(string text)
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, text);
        return [file];
    }
}
