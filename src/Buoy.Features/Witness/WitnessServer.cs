using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Buoy.Features.Witness.Protocol;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Features.Witness;

/// <summary>
/// Passes each request to its cluster's state machine (<see cref="WitnessCluster"/>) and sends the response. One thread
/// handles requests and another writes to the disk, so that a slow disk does not delay other requests.
/// </summary>
internal sealed class WitnessServer : IDisposable
{
    private const int ReceiveBuffer = 4 << 20, MaxBytes = 1500;
    private readonly EventLoop _loop = new();
    private readonly WitnessStore _store;
    private readonly WitnessEnrolment _enrolment;
    private readonly Dictionary<UInt128, ServedCluster> _clusters = [];
    private readonly List<UdpSocket> _sockets = [];
    private readonly QnetdListener? _qnetd;
    private readonly QnetdToolSocket? _tool;
    private readonly BlockingCollection<(ServedCluster Cluster, StoredCluster Now)> _writes = [];
    private readonly Thread _writer;
    private readonly PosixSignalRegistration[] _signals;
    private readonly ulong _run = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)) | 1;
    private readonly long _startedAt = EventLoop.Now;
    private readonly byte[] _datagram = new byte[MaxBytes], _response = new byte[WitnessCodec.Size];

    private sealed class ServedCluster(StoredCluster stored, WitnessCluster core)
    {
        public StoredCluster Stored { get; set; } = stored;

        public WitnessCluster Core { get; } = core;
    }

    /// <summary>Opens the port. Throws <see cref="LinuxException"/> if it is in use.</summary>
    /// <param name="plain">Also serves corosync-qdevice without certificates.</param>
    public WitnessServer(ushort port, WitnessStore store, bool plain)
    {
        _store = store;
        _enrolment = new WitnessEnrolment(store.DirectoryPath);
        foreach (var cluster in store.Clusters)
        {
            Serve(cluster);
        }

        foreach (string any in (string[])["0.0.0.0", "::"])
        {
            Listen(new UdpEndpoint(UdpAddress.Parse(any)!.Value, port));
        }

        var certificates = QnetdCertificates.Load(store.DirectoryPath);
        if (certificates is not null || plain)
        {
            _qnetd = new QnetdListener(_loop, port, certificates, requiresTls: !plain);
            _tool = new QnetdToolSocket(_loop, store.DirectoryPath, _qnetd.RespondToTool);
        }

        _writer = Threads.Start("disk", Write);
        _signals = [.. ((PosixSignal[])[PosixSignal.SIGTERM, PosixSignal.SIGINT]).Select(s =>
            PosixSignalRegistration.Create(s, context =>
            {
                context.Cancel = true;
                _loop.Post(_loop.Stop);
            }))];
    }

    /// <summary>Serves requests until SIGTERM or SIGINT.</summary>
    public void Run() => _loop.Run();

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var signal in _signals)
        {
            signal.Dispose();
        }

        foreach (var socket in _sockets)
        {
            socket.Dispose();
        }

        _tool?.Dispose();
        _qnetd?.Dispose();
        _writes.CompleteAdding();
        _writer.Join();
        _loop.Dispose();
    }

    private void Serve(StoredCluster cluster)
    {
        var core = new WitnessCluster(_run, _startedAt, cluster.Record,
            text => Console.Error.WriteLine($"buoy witness: cluster {cluster.Name}: {text}"));
        _clusters[cluster.Id] = new ServedCluster(cluster, core);
    }

    private void Listen(UdpEndpoint at)
    {
        try
        {
            var socket = UdpSocket.Open(at, ReceiveBuffer, reuseAddress: false);
            _sockets.Add(socket);
            socket.LearnDestinations();
            _loop.Add(socket.Fd, PollEvents.Readable, _ => OnReadable(socket));
        }
        catch (LinuxException) when (at.Address.IsV6)
        {
            // A kernel without IPv6.
        }
    }

    private void OnReadable(UdpSocket socket)
    {
        int n;
        while ((n = socket.ReceiveRequest(_datagram, out var from)) >= 0)
        {
            var datagram = _datagram.AsSpan(0, n);
            if (WitnessCodec.ClusterOf(datagram) is { } id)
            {
                if (_clusters.TryGetValue(id, out var cluster))
                {
                    OnRequest(cluster, datagram, socket, from);
                }
            }
            else if (WitnessEnrolment.IsRequest(datagram))
            {
                Enrol(datagram.ToArray(), socket, from);
            }
        }
    }

    private void OnRequest(ServedCluster cluster, ReadOnlySpan<byte> datagram, UdpSocket socket, UdpSocket.Request from)
    {
        byte[] key = cluster.Stored.Key;
        if (WitnessCodec.ReadRequest(datagram, key) is not { } query)
        {
            return;
        }

        uint before = cluster.Core.OwnerAt(EventLoop.Now);
        if (cluster.Core.OnRequest(query, EventLoop.Now) is { } reply)
        {
            WitnessCodec.Write(_response, reply, key);
            socket.Respond(_response, from);
        }

        uint owner = cluster.Core.OwnerAt(EventLoop.Now);
        if (owner > 0 && owner != before)
        {
            Console.WriteLine($"{cluster.Stored.Name}: node {owner} may serve alone");
        }

        Store(cluster);
    }

    private void Store(ServedCluster cluster)
    {
        if (cluster.Core.TakeRecord() is { } record)
        {
            _writes.Add((cluster, cluster.Stored with { Record = record }));
        }
    }

    private void Write()
    {
        foreach (var (cluster, now) in _writes.GetConsumingEnumerable())
        {
            bool done = false;
            try
            {
                _store.Write(now);
                done = true;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
            {
                Console.Error.WriteLine($"buoy witness: cannot store the state of cluster {now.Name}: {e.Message}");
            }

            _loop.Post(() =>
            {
                if (done)
                {
                    cluster.Stored = now;
                }

                cluster.Core.OnStored(done);
                if (done)
                {
                    Store(cluster);
                }
            });
        }
    }

    private void Enrol(byte[] request, UdpSocket socket, UdpSocket.Request from)
    {
        try
        {
            if (_enrolment.Take(request) is not var (cluster, reply))
            {
                return;
            }

            if (cluster is not null && !_clusters.ContainsKey(cluster.Id))
            {
                // Rare enough to wait for the disk here; nothing else writes this file.
                _store.Write(cluster);
                Serve(cluster);
                Console.WriteLine($"{cluster.Name}: added to this witness");
            }

            socket.Respond(reply, from);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            Console.Error.WriteLine($"buoy witness: {e.Message}");
        }
    }
}
