using System.Net.Sockets;
using Buoy.Cluster.Witness;
using Buoy.Features.Witness.Protocol;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Features.Witness;

/// <summary>
/// The link to a <c>buoy witness</c> process. It resolves the witness's name, and exchanges UDP datagrams with it.
/// </summary>
internal sealed class DatagramLink : IWitnessLink
{
    private const int ResolveMs = 30_000, SilentMs = 10_000, NextAddressMs = 2500;
    private readonly EventLoop _loop;
    private readonly Action<WitnessResponse> _onResponse;
    private readonly Action<string> _report;
    private readonly string _host;
    private readonly ushort _port;
    private readonly byte[] _key = new byte[WitnessCodec.KeyBytes];
    private readonly byte[] _datagram = new byte[WitnessCodec.Size], _received = new byte[WitnessCodec.Size + 1];
    private UdpSocket? _socket;
    private UdpEndpoint? _address;
    private WitnessRequest? _unsent;
    private bool _isResolving;
    private long _resolvedAt, _answeredAt, _openedAt;
    private List<UdpEndpoint> _addresses = [];
    private int _tried;
    private bool _disposed;

    /// <param name="report">Receives the reason when the witness cannot be reached.</param>
    /// <exception cref="FormatException">The name or the key is invalid.</exception>
    public DatagramLink(
        EventLoop loop, string name, string key, Action<WitnessResponse> answered, Action<string> report)
    {
        _loop = loop;
        _onResponse = answered;
        _report = report;
        if (!WitnessAddress.TryParse(name, out _host, out _port))
        {
            throw new FormatException($"{WitnessCoordinator.Host} is '{name}', expected a name or address, with :PORT "
                + $"where that is not {WitnessCodec.Port}");
        }

        if (!Convert.TryFromBase64String(key, _key, out int n) || n != _key.Length)
        {
            throw new FormatException(
                $"{WitnessCoordinator.Key} is no key: expected what crm cluster witness add writes");
        }

        Resolve();
    }

    /// <inheritdoc/>
    public void Ask(in WitnessRequest query)
    {
        if (EventLoop.Now - _resolvedAt >= (_addresses.Count > 0 ? ResolveMs : 2 * NextAddressMs)
            && EventLoop.Now - _answeredAt >= SilentMs)
        {
            Resolve();
        }

        if (_addresses.Count > 0 && EventLoop.Now - Math.Max(_answeredAt, _openedAt) >= NextAddressMs)
        {
            _unsent = null;
            OpenNext();
        }

        _unsent = _socket is null ? query : null;
        WitnessCodec.Write(_datagram, query, _key);
        _ = _socket?.Send(_datagram, _address!.Value);
    }

    /// <inheritdoc/>
    public void Leave(in WitnessRequest farewell) => Ask(farewell);

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        Close();
    }

    /// <summary>Resolves the name on a thread of its own, because silent name servers take a minute.</summary>
    private void Resolve()
    {
        if (_isResolving)
        {
            return;
        }

        _isResolving = true;
        _resolvedAt = EventLoop.Now;
        _ = Threads.Run("witness name", () => HostAddresses.Resolve(_host)).ContinueWith(found => _loop.Post(() =>
        {
            _isResolving = false;
            if (_disposed)
            {
                return;
            }

            if (found.IsCompletedSuccessfully && found.Result.Where(static a =>
                a.AddressFamily is AddressFamily.InterNetwork or AddressFamily.InterNetworkV6).ToList() is [_, ..] all)
            {
                _addresses = all.ConvertAll(a => new UdpEndpoint(UdpAddress.Of(a), _port));
                OpenNext();
            }
            else
            {
                _report(found.Exception?.InnerException?.Message ?? "it has no address");
            }
        }), TaskScheduler.Default);
    }

    /// <summary>
    /// Switches to the name's next address. IPv4 or IPv6 may be filtered, so the addresses take turns until one
    /// responds.
    /// </summary>
    private void OpenNext()
    {
        _openedAt = EventLoop.Now;
        Open(_addresses[_tried++ % _addresses.Count]);
    }

    private void Open(UdpEndpoint address)
    {
        if (address == _address && _socket is not null)
        {
            return;
        }

        Close();
        try
        {
            var any = UdpAddress.Parse(address.Address.IsV6 ? "::" : "0.0.0.0")!.Value;
            var socket = UdpSocket.Open(new UdpEndpoint(any, 0), 64 * 1024, reuseAddress: false);
            _socket = socket;
            _address = address;
            _loop.Add(socket.Fd, PollEvents.Readable, _ => OnReadable(socket));
            if (_unsent is { } query)
            {
                Ask(query);
            }
        }
        catch (LinuxException e)
        {
            _report(e.Message);
        }
    }

    private void Close()
    {
        if (_socket is { } socket)
        {
            _loop.Remove(socket.Fd);
            socket.Dispose();
            _socket = null;
        }
    }

    private void OnReadable(UdpSocket socket)
    {
        int n;
        while (socket.Fd >= 0 && (n = socket.Receive(_received, out var from)) >= 0)
        {
            if (from == _address && WitnessCodec.ReadResponse(_received.AsSpan(0, n), _key) is { } reply)
            {
                _answeredAt = EventLoop.Now;
                _onResponse(reply);
            }
        }
    }
}
