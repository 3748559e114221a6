using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Udp;

/// <summary>The data of a flow for counters and the log.</summary>
internal struct FlowRecord
{
    public DatagramPath Path;
    public SocketAddressBytes Target;
    public int Server;
    public long BegunAt, BytesIn, BytesOut, Requests, Responses;
}

/// <summary>
/// Forwards a client's datagrams to one server, and the responses back, over a connected socket. Nothing is queued:
/// what the kernel does not accept is dropped and counted. Between two flows, the object waits in the
/// <see cref="UdpFlowPool"/>.
/// </summary>
internal sealed unsafe class UdpFlow(UdpSection section) : SideLink(section.Shard)
{
    private const int MaxDatagram = 65536, ReadsPerTurn = 64;

    /// <summary>The address to which the pool has connected the socket.</summary>
    public SocketAddressBytes Target;
    public SourceConfig? Source;
    public int Key, Epoch;

    private readonly UdpConfig _limits = section.Proxy.Udp!;
    private UdpListener? _listener;
    private FlowRecord _record;
    private long _activeAt, _responsesBefore, _owedSince;
    private bool _takesRequests;

    public bool IsActive => _listener is not null;

    public int Server => _record.Server;

    public DatagramAddress Client => _record.Path.Remote;

    /// <summary>Whether the flow's server is down, in maintenance, or at another address.</summary>
    public bool HasLostServer =>
        Shard.Context.Servers[Server].Eligible == 0 || Shard.Context.Servers[Server].Epoch != Epoch;

    private bool HasAllResponses => _record.Responses >= _record.Requests * _limits.Responses;

    /// <summary>Without <c>proxy-requests</c> a flow ends as soon as no response is due.</summary>
    private bool IsComplete => HasAllResponses && (!_takesRequests || _limits is { Requests: 0, Responses: > 0 });

    private long Deadline =>
        _activeAt + (_takesRequests ? section.Proxy.Timeouts.Client : section.Proxy.Timeouts.Server)!.Value;

    public void Begin(UdpListener listener, in FlowRecord record)
    {
        _listener = listener;
        _record = record with { Target = Target };
        _takesRequests = _limits.Requests != 1 && !section.IsStopping;
        if (_takesRequests)
        {
            listener.Flows[record.Path] = this;
        }
    }

    public void Forward(ReadOnlySpan<byte> request)
    {
        bool isSent = Send(request);
        if (!isSent && Shard.Context.Errno == ECONNREFUSED)
        {
            // The ICMP error of an earlier datagram was reported in this one's place.
            section.CountRefusal(Server);
            isSent = Send(request);
        }

        // Routes of the types blackhole and prohibit give EINVAL and EACCES.
        bool hasNoRoute = !isSent && Shard.Context.Errno is ENETUNREACH or EHOSTUNREACH or EINVAL or EACCES;

        // A client that keeps asking must not keep its flow to a silent server alive.
        bool isUnanswered = _limits is { Requests: 0, Responses: > 0 } && _record.Requests > 0
            && _record.Responses == _responsesBefore;
        _activeAt = Shard.Now;
        _responsesBefore = _record.Responses;
        if (!isUnanswered)
        {
            _owedSince = Shard.Now;
        }

        _record.BytesIn += request.Length;
        Count(Counter.BytesIn, request.Length, isSent ? null : Counter.DeniedRequests);
        if (++_record.Requests == _limits.Requests || Shard.Now - _owedSince >= section.Proxy.Timeouts.Client)
        {
            Unlist();
        }

        if (hasNoRoute)
        {
            section.CountRefusal(Server);
            End("RC");
            return;
        }

        EndOrWait();
    }

    private bool Send(ReadOnlySpan<byte> request)
    {
        fixed (byte* p = request)
        {
            return send(Descriptor, p, request.Length, 0) >= 0;
        }
    }

    /// <summary>Stops taking requests, so that the client's next datagram begins another flow.</summary>
    public void TakeNoMore()
    {
        Unlist();
        EndOrWait();
    }

    private void Unlist()
    {
        if (_takesRequests)
        {
            _ = _listener!.Flows.Remove(_record.Path);
        }

        _takesRequests = false;
    }

    public override void OnTurn()
    {
        if (Link->Has(LinkFlags.ReadReady))
        {
            Link->Flags &= ~LinkFlags.ReadReady;
            ReadResponses();
        }

        if (IsActive)
        {
            EndOrWait();
        }
    }

    private void ReadResponses()
    {
        byte* response = stackalloc byte[MaxDatagram];
        for (int i = 0; i < ReadsPerTurn; i++)
        {
            int length = (int)recv(Descriptor, response, MaxDatagram, 0);
            if (length < 0)
            {
                OnError(Shard.Context.Errno);
                return;
            }

            if (IsActive && _limits.Responses != 0 && !Respond(new(response, length)))
            {
                return;
            }
        }
    }

    /// <summary>
    /// Forwards a response to the client. Returns false if no further response is likely; the poller reports one that
    /// comes anyway.
    /// </summary>
    private bool Respond(ReadOnlySpan<byte> response)
    {
        bool isSent = DatagramIo.Send(_listener!.Descriptor, _record.Path, response) == 0;
        Shard.Context.Plane.State.Observer?.Connected(Server);
        section.Failing.OnResponse(Server);

        // A server that keeps sending must not keep a stopping process alive.
        if (!section.IsStopping)
        {
            _activeAt = Shard.Now;
        }

        _record.BytesOut += response.Length;
        Count(Counter.BytesOut, response.Length, isSent ? null : Counter.DeniedResponses);
        return ++_record.Responses != _record.Requests * (_limits.Responses ?? 1);
    }

    private void OnError(int errno)
    {
        // EMSGSIZE only says that the kernel has learned a smaller MTU.
        if (errno is EAGAIN or EINTR or EMSGSIZE || !WasConnected)
        {
            return;
        }

        section.CountRefusal(Server);
        if (IsActive)
        {
            End("SC");
        }
    }

    private void Count(Counter bytes, int length, Counter? drops)
    {
        section.Frontend[(int)bytes] += length;
        section.Count(Server, bytes, length);
        if (drops is { } counter)
        {
            section.Frontend[(int)counter]++;
        }
    }

    private void EndOrWait()
    {
        if (!IsComplete && Shard.Now < Deadline)
        {
            WakeAt(Deadline);
        }
        else if (_limits.Responses is null || HasAllResponses)
        {
            End("--");
        }
        else
        {
            section.Count(Server, Counter.ResponseErrors);
            Shard.Context.Plane.State.Observer?.ConnectFailed(Server, timedOut: true);
            section.Failing.OnSilence(Server);
            End("sD");
        }
    }

    /// <param name="termination">The two-letter termination state for the log.</param>
    public void End(string termination)
    {
        Unlist();
        _listener = null;
        Due = long.MaxValue;
        section.Finish(_record, termination);
        section.Pool.Return(this);
    }
}
