using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Splice.Tests;

/// <summary>
/// A node of a pair: a host with the splicing service of its daemon and, once it has the address, a balancer that
/// offers every connection as soon as the server is connected.
/// </summary>
internal sealed class SplicedNode : ISpliceJournal, ISpliceNetwork, IDisposable
{
    /// <summary>The floating address and the server behind it.</summary>
    public const string Front = "10.9.0.100", Front6 = "fd09::100", Server = "10.9.0.21", Server6 = "fd09::21";

    public const int Port = 443, ServerPort = 8443;
    private readonly SegmentHost _host;
    private readonly int _link;
    private readonly int _firstPort;
    private readonly List<Socket> _listeners = [];
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-").FullName;
    private readonly bool _classic;
    private SpliceService _service;
    private int _channel;
    private int _offered;

    public SplicedNode(int number, bool classic = false)
    {
        _classic = classic;
        _firstPort = 20000 + (number * 1000);
        _host = new SegmentHost(number);
        _link = _host.Do(() => LinkOf("eth0"));
        _service = null!;
        StartDaemon();
        StartBalancer();
    }

    /// <summary>An interface's number in the calling thread's namespace.</summary>
    public static int LinkOf(string name) =>
        int.Parse(NetNamespace.Ip($"-o link show {name}").Split(':')[0], CultureInfo.InvariantCulture);

    /// <summary>What the other nodes would be told, by the client. An IPv4 and an IPv6 one can share a port.</summary>
    public ConcurrentDictionary<Endpoint, SpliceRecord> Records { get; } = new();

    /// <summary>What the balancer was told, by its tag.</summary>
    public ConcurrentDictionary<ulong, SpliceEnd> Ends { get; } = new();

    public ConcurrentQueue<UnprotectedReason> Refusals { get; } = new();

    /// <summary>What the balancer was told to adopt.</summary>
    public ConcurrentQueue<SpliceMessage> Adopted { get; } = new();

    public ConcurrentQueue<string> Log { get; } = new();

    public SegmentHost Host => _host;

    /// <summary>What the balancer's time-outs are.</summary>
    public uint IdleSeconds { get; init; }

    public (int Offered, int Here, int Kept) Count => _service.Count;

    /// <summary>The address is here: connections are accepted.</summary>
    public void Take() => _host.Do(() =>
    {
        NetNamespace.Ip($"addr add {Front}/32 dev eth0");
        NetNamespace.Ip($"addr add {Front6}/128 dev eth0 nodad");
        foreach (string address in (string[])[Front, Front6])
        {
            var front = IPAddress.Parse(address);
            var listener = new Socket(front.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            listener.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            listener.Bind(new IPEndPoint(front, Port));
            listener.Listen(512);
            _listeners.Add(listener);
            new Thread(() => Accept(listener)) { IsBackground = true }.Start();
            _service.Take(front);
        }
    });

    /// <summary>The node is gone from one moment to the next.</summary>
    public void Die() => _host.Do(() => NetNamespace.Ip("link set eth0 down"));

    /// <summary>The daemon ends without a word, and another one is started.</summary>
    public void RestartDaemon()
    {
        StopDaemon();
        StartDaemon();
        _host.Do(() => _service.Take(IPAddress.Parse(Front)));
    }

    /// <summary>The balancer is killed: its descriptors close, and it hears nothing any more.</summary>
    public void KillBalancer()
    {
        _listeners.ForEach(static l => l.Dispose());

        // Whoever waits at it would keep it open.
        _ = DataSyscalls.shutdown(_channel, DataSyscalls.SHUT_RDWR);
        _ = DataSyscalls.close(_channel);
    }

    /// <summary>It goes on with another one's connections when their packets come here.</summary>
    public void Keep(IEnumerable<SpliceRecord> records) => _service.Keep([.. records]);

    /// <summary>A passive node says that it keeps them.</summary>
    public void Compare(IEnumerable<SpliceRecord> records) => _service.Compare([.. records]);

    /// <summary>Another node says that they are over.</summary>
    public void Drop(IEnumerable<SpliceRecord> records) => _service.Drop([.. records]);

    /// <summary>The address is stopped, and nobody gets it.</summary>
    public void Stop(bool certain = true) => _service.Stop(IPAddress.Parse(Front), certain);

    /// <summary>The daemon is stopped in order.</summary>
    public void StopDaemon()
    {
        _host.Do(_service.Dispose);
        _service = null!;
    }

    /// <summary>The balancer says something to the daemon.</summary>
    public void Say(SpliceMessage message) => Assert.Equal(0, SpliceChannel.Send(_channel, message));

    /// <summary>A planned move begins: the node answers until its successor does.</summary>
    public void Give() => _service.Give(IPAddress.Parse(Front));

    /// <summary>The balancer ends a session.</summary>
    public void Close(ulong tag) => _ = SpliceChannel.Send(_channel, new SpliceMessage(SpliceMessageKind.Close, tag));

    /// <summary>The socket of one more balancer, which has not read anything yet.</summary>
    public int Connect(ProtectionScope fronts)
    {
        _service.Use(fronts);
        int listener = BalancerSockets.Listen(_folder)!.Value;
        _service.FindBalancers();
        Settle();
        int channel = ControlSocket.Accept(listener);
        ControlSocket.Close(listener);
        return channel;
    }

    /// <summary>The daemon has done all that it was told.</summary>
    public void Settle()
    {
        var done = new TaskCompletionSource();
        _service.ReportRecords((_, _) => done.SetResult());
        done.Task.Wait();
    }

    public void Begun(in SpliceRecord record) => Records[record.Client] = record;

    /// <summary>The records that were sent ahead, with whether the hand-over was over by then.</summary>
    public ConcurrentQueue<(SpliceRecord Record, bool IsLate)> Announced { get; } = new();

    public void Announce(in SpliceRecord record, bool holds) =>
        Announced.Enqueue((record, Records.ContainsKey(record.Client)));

    public void Ended(in SpliceRecord record) => Records.TryRemove(record.Client, out _);

    public int LinkTo(IPAddress peer, IPAddress source) => _link;

    public IReadOnlyList<SpliceLink> Links() => [new(_link, "eth0", [])];

    public void Dispose()
    {
        _listeners.ForEach(static l => l.Dispose());
        _host.Do(() => _service?.Dispose());
        _host.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private void StartDaemon() => _service = _host.Do(() =>
        new SpliceService(SpliceKernel.Open([_link], _classic), this, this, _folder, Log.Enqueue));

    /// <summary>A balancer that listens for the floating IP's port.</summary>
    public void StartBalancer()
    {
        int channel = _channel = Connect(ProtectionScope.None);
        Say(new SpliceMessage(SpliceMessageKind.Serving) { Entries = [new SpliceEntry(default, Port)] });

        // This balancer has no poller: it waits for what it is told.
        _ = DataSyscalls.fcntl(channel, DataSyscalls.F_SETFL, 0);
        new Thread(() =>
        {
            byte[] buffer = new byte[1 << 18];
            while (true)
            {
                var message = SpliceChannel.Receive(channel, buffer, out bool closed);
                if (closed)
                {
                    return;
                }

                switch (message?.Kind)
                {
                    case SpliceMessageKind.Ended:
                        Ends[message.Tag] = message.End;
                        break;
                    case SpliceMessageKind.Adopt:
                        Adopted.Enqueue(message);
                        break;
                    case SpliceMessageKind.Returned:
                        Refusals.Enqueue(message.Reason);
                        _ = DataSyscalls.close(message.ClientFd);
                        _ = DataSyscalls.close(message.ServerFd);
                        break;
                }
            }
        }) { IsBackground = true }.Start();
    }

    private void Accept(Socket listener)
    {
        try
        {
            while (true)
            {
                using var client = listener.Accept();
                int tag = Interlocked.Increment(ref _offered);
                bool six = client.AddressFamily == AddressFamily.InterNetworkV6;
                using var server = new Socket(client.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                server.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
                server.Bind(new IPEndPoint(IPAddress.Parse(six ? Front6 : Front), _firstPort + tag));
                server.Connect(new IPEndPoint(IPAddress.Parse(six ? Server6 : Server), ServerPort));
                client.NoDelay = server.NoDelay = true;
                Say(new SpliceMessage(SpliceMessageKind.Offer, (ulong)tag)
                {
                    ClientFd = (int)client.Handle, ServerFd = (int)server.Handle,
                    Settings = new(new(IdleSeconds * 1000, 0), new(IdleSeconds * 1000, 0), ServerKey: 7, BegunAt: 1),
                });
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The listener was closed.
        }
    }
}
