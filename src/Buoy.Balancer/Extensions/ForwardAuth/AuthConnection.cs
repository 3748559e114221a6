using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>One question to one server of the service. It holds a connection slot there until it ends.</summary>
internal sealed unsafe class AuthConnection : SideLink
{
    private readonly ServerConfig _server;
    private readonly long _connectUntil;
    private Action<AuthResponse>? _done;

    /// <param name="done">Called once, unless <see cref="End"/> comes first.</param>
    public AuthConnection(
        ShardServices shard, ServerConfig server, byte[] request, int connectMs, Action<AuthResponse> done)
        : base(shard)
    {
        _server = server;
        _done = done;
        _connectUntil = shard.Now + connectMs;
        InputLimit = AuthResponse.MaxBytes;
        SpeaksHttp = true;
        Count(Counter.SessionsTotal, 1);
        Count(Counter.SessionsCurrent, 1);
        Count(Counter.ConnectAttempts, 1);
        Output.Append(request);
        shard.Connect(this, server, server.Tls.TrafficName?.Arguments[0]?.Text);
        WakeAt(_connectUntil);
    }

    public override void OnTurn()
    {
        bool hasEnded = HasEnded || (!WasConnected && Shard.Now >= _connectUntil);
        if (AuthResponse.Read(Input.Bytes, hasEnded) is not { } response)
        {
            return;
        }

        if (ReferenceEquals(response, AuthResponse.Missing))
        {
            Count(WasConnected ? Counter.ResponseErrors : Counter.ConnectErrors, 1);
        }

        Finish(response);
    }

    public override void OnFault() => Finish(AuthResponse.Missing);

    public void End()
    {
        if (_done is null)
        {
            return;
        }

        _done = null;
        Close();
        Count(Counter.SessionsCurrent, -1);
        Shard.Release(_server);
    }

    private void Finish(AuthResponse response)
    {
        var done = _done;
        End();
        done?.Invoke(response);
    }

    private void Count(Counter counter, int change)
    {
        var counters = Shard.Context.Counters;
        counters.Block(Shard.Context.Id, counters.Server(_server.Index))[(int)counter] += change;
        counters.Block(Shard.Context.Id, counters.Backend(_server.Proxy))[(int)counter] += change;
    }
}
