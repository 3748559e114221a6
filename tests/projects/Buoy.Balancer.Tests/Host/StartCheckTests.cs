using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Host;
using Buoy.Balancer.Links;
using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Tests.Host;

/// <summary>What a cluster must know of a node before a failover: more than that its file is valid.</summary>
[Collection(Alone.Name)]
public sealed class StartCheckTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-start").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Problems_OfATakenPort_NameItUntilItIsFree()
    {
        // Without SO_REUSEPORT it is another program's alone.
        using var other = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        other.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        other.Listen();
        var config = Read($" bind {other.LocalEndPoint}\n");
        Assert.Equal(
            [$"Binding [{_folder}/cfg:5] for frontend f: cannot bind socket (Address already in use) for "
                + $"[{other.LocalEndPoint}]"],
            StartCheck.Problems(config));

        // A close would not do: a child process that another test is starting holds the socket until its exec.
        other.Shutdown(SocketShutdown.Both);
        Assert.Empty(StartCheck.Problems(config));
    }

    [Fact]
    public void Problems_OfAnAddressThatComesWithTheFailover_AreNone() =>
        Assert.Empty(StartCheck.Problems(Read(" bind 192.0.2.1:80\n")));

    [Theory]
    [InlineData(" bind 192.0.2.1:80\n")]
    [InlineData("log-forward l\n dgram-bind 192.0.2.1:514\n log stdout local0\n")]
    public void Problems_OfAnAddressThatNoFailoverBrings_NameIt_UnlessItMayBeMissing(string lines)
    {
        var config = Read(lines);
        Environment.SetEnvironmentVariable(ListenerSocket.FloatingVariable, "192.0.2.2");
        try
        {
            Assert.Contains("(Cannot assign requested address) for [192.0.2.1:",
                Assert.Single(StartCheck.Problems(config)));
            Assert.Empty(StartCheck.Problems(config, static _ => true));
        }
        finally
        {
            Environment.SetEnvironmentVariable(ListenerSocket.FloatingVariable, null);
        }
    }

    [Fact]
    public void Problems_OfMissingFolders_NameThoseThatNoStartMakes()
    {
        var config = Read(
            $" bind {_folder}/no/in.sock\n bind /run/buoy-nosuch/in.sock\n",
            $"chroot {_folder}/root\n stats socket {_folder}/no/admin.sock");
        Assert.Equal(
            [
                $"Binding [{_folder}/cfg:3] for frontend GLOBAL: cannot bind UNIX socket (No such file or directory) "
                    + $"[{_folder}/no/admin.sock]",
                $"Binding [{_folder}/cfg:6] for frontend f: cannot bind UNIX socket (No such file or directory) "
                    + $"[{_folder}/no/in.sock]",
                $"[haproxy.main()] Cannot chroot({_folder}/root): No such file or directory",
            ],
            StartCheck.Problems(config));
        Assert.False(Directory.Exists("/run/buoy-nosuch"));
    }

    private BalancerConfig Read(string binds, string global = "quiet")
    {
        string file = Path.Combine(_folder, "cfg");
        File.WriteAllText(file, $"global\n {global}\nfrontend f\n mode tcp\n{binds}");
        var loaded = ConfigurationLoader.Load([file]);
        Assert.True(loaded.Config is not null, string.Join('\n', loaded.Diagnostics));
        return loaded.Config;
    }
}
