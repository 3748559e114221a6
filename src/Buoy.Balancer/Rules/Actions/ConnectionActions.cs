using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.State;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>
/// set-src, set-src-port, set-dst and set-dst-port: change the stream's source or destination address.
/// </summary>
internal sealed unsafe class AddressAction(SampleExpression expression, bool source, bool port) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        var scope = run.Scope;
        if (!expression.Evaluate(scope, port ? SampleType.Sint : SampleType.Address, out var sample))
        {
            return RuleResult.Continue;
        }

        if (!source)
        {
            scope.LoadDestination();
        }

        var address = source ? scope.Source : scope.Destination;
        var b = (byte*)&address;
        if (port)
        {
            if (*(ushort*)b is not (AF_INET or AF_INET6))
            {
                _ = Sockets.Write(System.Net.IPAddress.Any, 0, &address);
            }

            b[2] = (byte)(sample.Integer >> 8);
            b[3] = (byte)sample.Integer;
        }
        else
        {
            bool hasPort = *(ushort*)b is AF_INET or AF_INET6;
            int oldPort = hasPort ? (b[2] << 8) | b[3] : 0;
            fixed (byte* bytes = sample.AddressSpan)
            {
                _ = Sockets.Write(sample.Type == SampleType.Ipv4 ? AF_INET : AF_INET6, bytes, oldPort, &address);
            }
        }

        run.AddressChanged = true;
        if (!source)
        {
            scope.Destination = address;
            return RuleResult.Continue;
        }

        scope.Source = address;
        return scope.State?.Gate.Blocks(address) == true ? RefuseBlocked(run) : RuleResult.Continue;
    }

    /// <summary>A request comes on a proxy's connection, which must stay open for the proxy's other clients.</summary>
    private static RuleResult RefuseBlocked(RuleRun run)
    {
        if (!run.Scope.Request.Present)
        {
            return RuleResult.Reject;
        }

        run.Reply = null;
        run.ReplyStatus = 403;
        run.ReplyCause = 'P';
        return RuleResult.Reply;
    }
}

/// <summary>set-log-level.</summary>
internal sealed class LogLevelAction(int level) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        run.Stream.LogLevel = level;
        return RuleResult.Continue;
    }
}

/// <summary>set-tos and set-mark.</summary>
internal sealed class PacketAction(uint value, bool mark) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        if (mark)
        {
            run.Mark = value;
        }
        else
        {
            run.Tos = value;
        }

        return RuleResult.Continue;
    }
}

/// <summary>set-timeout, except for the client's.</summary>
internal sealed class TimeoutAction(Action<StreamRules, int> set, int? fixedTime, SampleExpression? expression)
    : RuleAction
{
    public static Action<StreamRules, int>? SetterOf(string name) => name switch
    {
        "connect" => static (stream, ms) => stream.ConnectTimeout = ms,
        "queue" => static (stream, ms) => stream.QueueTimeout = ms,
        "server" => static (stream, ms) => stream.ServerTimeout = ms,
        "tarpit" => static (stream, ms) => stream.TarpitTimeout = ms,
        "tunnel" => static (stream, ms) => stream.TunnelTimeout = ms,
        _ => null,
    };

    public override RuleResult Run(RuleRun run)
    {
        int? time = fixedTime;
        if (expression is not null)
        {
            bool isValid = expression.Evaluate(run.Scope, SampleType.Sint, out var sample)
                && sample.Integer is > 0 and <= int.MaxValue;
            time = isValid ? (int)sample.Integer : null;
        }

        if (time is { } ms)
        {
            set(run.Stream, ms);
        }

        return RuleResult.Continue;
    }
}

/// <summary>strict-mode: sets whether a failed rewrite aborts the request.</summary>
internal sealed class StrictModeAction(bool on) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        run.Stream.Strict = on;
        return RuleResult.Continue;
    }
}

/// <summary>Stands in for actions that have no effect in Buoy: set-nice and wait-for-handshake.</summary>
internal sealed class NoAction : RuleAction
{
    public override RuleResult Run(RuleRun run) => RuleResult.Continue;
}

/// <summary>wait-for-body: waits until the body is complete, has enough bytes, or the time is up.</summary>
/// <param name="time">
/// The total time in ms. If null, the client timeout applies between any two parts of the body.
/// </param>
internal sealed class WaitForBodyAction(int? time, long atLeast) : RuleAction, IPendingAction
{
    public bool WantsBytes => true;

    public override RuleResult Run(RuleRun run)
    {
        var result = Resume(run);
        if (result == RuleResult.Wait && time is { } total)
        {
            return run.Wait(this, total);
        }

        return result;
    }

    public RuleResult Resume(RuleRun run)
    {
        var m = run.Message;
        m.BodyAwaited = true;
        if (!run.Scope.IsResponse)
        {
            ReplyToExpect(run, m);
        }

        if (m.BodyComplete || (atLeast > 0 && m.BodyLength >= atLeast))
        {
            return RuleResult.Continue;
        }

        if (run.TimedOut)
        {
            return TooLate(run);
        }

        if (run.NothingMore)
        {
            return RuleResult.Continue;
        }

        if (time is null)
        {
            return run.Wait(this, ClientTimeout(run) ?? int.MaxValue);
        }

        return RuleResult.Wait;
    }

    private static int? ClientTimeout(RuleRun run) =>
        run.Stream.ClientTimeout ?? run.Scope.Config?.Proxies[run.Scope.Frontend].Timeouts.Client;

    /// <summary>
    /// Answers <c>Expect: 100-continue</c> locally, even if the body has already arrived. The header is removed, so the
    /// server does not see it (RFC 9110, 10.1.1).
    /// </summary>
    private static void ReplyToExpect(RuleRun run, HttpMessage m)
    {
        if (m.Minor <= 0 || !m.HasBody)
        {
            return;
        }

        int expect = m.Find("expect"u8);
        if (expect >= 0 && System.Text.Ascii.EqualsIgnoreCase(m.Lines[expect].ValueBytes, "100-continue"u8))
        {
            m.RemoveAt(expect);
            run.SendsContinue = true;
        }
    }

    /// <summary>408 or 504: the body did not come in time.</summary>
    private static RuleResult TooLate(RuleRun run)
    {
        run.Reply = null;
        run.ReplyStatus = run.Scope.IsResponse ? 504 : 408;
        run.ReplyCause = run.Scope.IsResponse ? 's' : 'c';
        return RuleResult.Reply;
    }
}

/// <summary>switch-mode http. It has no effect on a stream that is in HTTP mode already.</summary>
internal sealed class SwitchModeAction(string? protocol) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        run.Stream.SwitchedTo = run.Scope.Http ? null : protocol;
        return RuleResult.Upgrade;
    }
}
