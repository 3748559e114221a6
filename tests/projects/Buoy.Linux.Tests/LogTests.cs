using System.Net.Sockets;
using System.Text;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Tests;

/// <summary>Log files that are rotated, and a system log that restarts.</summary>
public sealed class LogTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-log-").FullName;

    private string Log => Path.Combine(_folder, "new", "x.log");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void NewFile_IsNotForOthers()
    {
        using var log = new LogFile(Log);
        Assert.Equal(UnixFileMode.None, File.GetUnixFileMode(Log) & FilePermissions.OtherBits);
    }

    [Fact]
    public void WriteLine_AfterTheFileWasCopiedAndCut_BeginsAnew()
    {
        using var log = new LogFile(Log);
        log.WriteLine("before");
        File.Copy(Log, Log + ".1");
        using (var cut = new FileStream(Log, FileMode.Open))
        {
            cut.SetLength(0);
        }

        log.WriteLine("after");
        Assert.Equal(("before\n", "after\n"), (File.ReadAllText(Log + ".1"), File.ReadAllText(Log)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void WriteLine_AfterTheFileWasRenamed_GoesToTheNewOne(bool created)
    {
        using var log = new LogFile(Log);
        log.WriteLine("before");
        File.Move(Log, Log + ".1");
        if (created)
        {
            File.WriteAllText(Log, "");
        }

        log.WriteLine("after");
        Assert.Equal(("before\n", "after\n"), (File.ReadAllText(Log + ".1"), File.ReadAllText(Log)));
    }

    [Fact]
    public void SystemLog_ThatStartsLateAndRestarts_GetsEachLineWithItsTag()
    {
        string path = Path.Combine(_folder, "log");
        using var log = new SystemLog("buoy", path);
        Assert.False(log.WriteEach(30, "", ["nobody is there"]));
        for (int i = 0; i < 2; i++)
        {
            File.Delete(path);
            using var server = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            server.Bind(new UnixDomainSocketEndPoint(path));
            Assert.True(log.WriteEach(30, "line ", [$"{i}"]));
            byte[] buffer = new byte[200];
            string line = Encoding.UTF8.GetString(buffer, 0, server.Receive(buffer));
            Assert.Matches(
                $@"^<30>[A-Z][a-z][a-z] [ 123]\d \d\d:\d\d:\d\d buoy\[{Environment.ProcessId}\]: line {i}$", line);
        }
    }
}
