using System.Net;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Network.Tests.Floating;

/// <summary>When clients of ended connections get their ACK, and how they are kept over a reboot.</summary>
public sealed class LostClientsTests : IDisposable
{
    private static readonly FlowKey Socket = new(1, 1000, 80), Stored = new(2, 2000, 443);
    private static readonly IPAddress V4 = IPAddress.Parse("192.0.2.20");
    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;
    private readonly LostClients _lost = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void ThoseThatMayBeProtected_WaitForTheSecondRound_AndAllAreForgottenAfterAMinute()
    {
        _lost.Add([Socket], areCertain: true);
        _lost.Add([Stored], areCertain: false);
        Assert.Empty(_lost.Due((1, 5), 0));
        Assert.Equal([Socket], _lost.Due((1, 5), 20));
        Assert.Empty(_lost.Due((1, 5), 749));
        Assert.Equal([Socket, Stored], _lost.Due((1, 5), 750));
        Assert.Equal(10, Enumerable.Range(751, 60_000 - 750).Sum(now => _lost.Due((1, 5), now).Length));
        Assert.Empty(_lost.All);
    }

    [Fact]
    public void WhileNobodyServes_TheyAreKept_AndTheNextServerGetsAllRounds()
    {
        _lost.Add([Socket], areCertain: true);
        Assert.Empty(_lost.Due((1, 5), 0));
        Assert.Single(_lost.Due((1, 5), 20));
        Assert.Empty(_lost.Due(null, 60_000));
        Assert.Equal(long.MaxValue, _lost.NextAt);
        Assert.Equal(7, Enumerable.Range(70_000, 100_000).Sum(now => _lost.Due((2, 6), now).Length));
    }

    [Theory]
    [InlineData("192.0.2.20")]
    [InlineData("2001:db8::20")]
    public void File_HasTheLastList_ForItsAddressOnly_AndGoesWithTheLastClient(string text)
    {
        var address = IPAddress.Parse(text);
        Save(address, Socket, Stored);
        Assert.Equal([Socket, Stored], Load(address));
        Save(address, Stored);
        Assert.Equal([Stored], Load(address));
        Assert.Empty(Load(IPAddress.Parse("192.0.2.21")));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode($"{_folder}/vip"));
        Save(address);
        Assert.Empty(Directory.GetFiles(_folder));
    }

    [Theory]
    [InlineData("192.0.2.20", 508)]
    [InlineData("2001:db8::20", 127)]
    public void File_KeepsItsLength_WhileItsClientsFitItsPages(string text, int inFirstPage)
    {
        var address = IPAddress.Parse(text);
        foreach (var (count, length) in new[] { (2, 4096), (inFirstPage, 4096), (inFirstPage + 1, 8192), (1, 4096) })
        {
            FlowKey[] flows = [.. Enumerable.Range(1000, count).Select(static n => new FlowKey(1, (ushort)n, 80))];
            Save(address, flows);
            Assert.Equal(length, new FileInfo($"{_folder}/vip").Length);
            Assert.Equal(flows, Load(address));
        }
    }

    [Fact]
    public void Format1_AfterAPowerCut_GivesItsWholeRecords()
    {
        File.WriteAllBytes($"{_folder}/vip", [.. "buoy clients 1\n\0"u8, .. new byte[10], 255, 255, 192, 0, 2, 20,
            .. new byte[8], 0, 0, 0, 1, 3, 232, 0, 80, 0, 0, 0, 2, 7]);
        Assert.Equal([Socket], Load(V4));
    }

    [Fact]
    public void File_ThatCannotBeWritten_IsReportedOnce()
    {
        Directory.CreateDirectory($"{_folder}/vip");
        var problems = new List<string>();
        using (var files = new ClientFiles(_folder, problems.Add))
        {
            files.Save("vip", V4, [Socket]);
            files.Save("vip", V4, [Stored]);
        }

        Assert.StartsWith($"{_folder}/vip cannot be written", Assert.Single(problems), StringComparison.Ordinal);
    }

    private void Save(IPAddress address, params FlowKey[] flows)
    {
        using var files = new ClientFiles(_folder, static problem => Assert.Fail(problem));
        files.Save("vip", address, flows);
    }

    private IReadOnlyCollection<FlowKey> Load(IPAddress address)
    {
        using var files = new ClientFiles(_folder, static problem => Assert.Fail(problem));
        return files.Load("vip", address);
    }
}
