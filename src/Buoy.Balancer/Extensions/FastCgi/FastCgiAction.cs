using System.Globalization;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
using Buoy.Balancer.State;
using Buoy.Http.FastCgi;

namespace Buoy.Balancer.Extensions.FastCgi;

/// <summary>The parameters that were made while the request's rules ran.</summary>
internal sealed class FastCgiRequest : StreamAttachment
{
    public CgiParameters Parameters { get; } = new();

    public override void Reset() => Parameters.Clear();
}

/// <summary>
/// A hidden last rule of a FastCGI backend. It determines the body's length and builds the parameters that depend on
/// the stream.
/// </summary>
internal sealed class FastCgiAction(FastCgiApplication application) : RuleAction, IPendingAction
{
    private static readonly SampleExpression Source = Fetch("src"), SourcePort = Fetch("src_port"),
        Destination = Fetch("dst"), Port = Fetch("dst_port"), User = Fetch("http_auth_user"),
        Scheme = Fetch("http_auth_type");

    private static readonly WaitForBodyAction Body = new(time: 0, atLeast: 0);

    public bool WantsBytes => true;

    public override RuleResult Run(RuleRun run)
    {
        var result = Resume(run);
        if (result != RuleResult.Wait)
        {
            return result;
        }

        return run.Wait(this, run.Scope.Config!.Proxies[run.Scope.Frontend].Timeouts.Client ?? int.MaxValue);
    }

    public RuleResult Resume(RuleRun run)
    {
        var scope = run.Scope;
        var request = run.Message;

        // This also answers "Expect: 100-continue", which an application cannot.
        var awaited = request.HasBody ? Body.Resume(run) : RuleResult.Continue;
        if (request.BodySize < 0 && !request.BodyComplete)
        {
            return awaited != RuleResult.Continue ? awaited : RequireLength(run);
        }

        var parameters = run.Stream.Attachment<FastCgiRequest>(application).Parameters;
        AddConfigured(run, parameters);
        if (!application.AddTarget(parameters, request.PathAndQuery))
        {
            return RuleResult.Error;
        }

        Span<byte> digits = stackalloc byte[20];
        parameters.Add("CONTENT_LENGTH"u8, Digits(Math.Max(request.BodySize, request.BodyLength), digits));
        parameters.Add("SERVER_PROTOCOL"u8, "HTTP/"u8,
            [(byte)('0' + scope.ClientMajor), (byte)'.', (byte)('0' + (scope.ClientMajor > 1 ? 0 : request.Minor))]);
        int host = request.Find("host"u8);
        parameters.Add("SERVER_NAME"u8, host >= 0 ? request.Lines[host].ValueBytes : Text(scope, Destination));
        parameters.Add("SERVER_PORT"u8, Text(scope, Port));
        parameters.Add("REMOTE_ADDR"u8, Text(scope, Source));
        parameters.Add("REMOTE_PORT"u8, Text(scope, SourcePort));
        if (Text(scope, User) is [_, ..] user)
        {
            parameters.Add("REMOTE_USER"u8, user);
            parameters.Add("AUTH_TYPE"u8, Text(scope, Scheme));
        }

        if (scope.ClientTls is not null)
        {
            parameters.Add("HTTPS"u8, "on"u8);
        }

        return RuleResult.Continue;
    }

    private void AddConfigured(RuleRun run, CgiParameters parameters)
    {
        foreach (var rule in application.Rules)
        {
            if (rule.When?.Evaluate(run.Scope) is not (null or AclResult.True))
            {
                continue;
            }

            if (rule.Format is { } format)
            {
                // An empty value counts too, because the default that it replaces may come from the client.
                parameters.Override(rule.Name, run.FormatOnce(format));
            }
            else if (LastValue(run.Message, rule.Header) is [_, ..] value)
            {
                parameters.Override(rule.Name, value);
            }
        }
    }

    /// <summary>As with HAProxy, a header that a rule has added wins over the client's.</summary>
    private static ReadOnlySpan<byte> LastValue(HttpMessage message, ReadOnlySpan<byte> name)
    {
        ReadOnlySpan<byte> value = default;
        for (int line = message.Find(name); line >= 0; line = message.Find(name, line + 1))
        {
            value = message.Lines[line].ValueBytes;
        }

        return value;
    }

    private static ReadOnlySpan<byte> Digits(long number, Span<byte> room) =>
        number.TryFormat(room, out int length, default, NumberFormatInfo.InvariantInfo) ? room[..length] : default;

    private static RuleResult RequireLength(RuleRun run)
    {
        run.Reply = new Reply { Status = 411 };
        run.ReplyStatus = 411;
        run.ReplyCause = 'P';
        return RuleResult.Reply;
    }

    private static ReadOnlySpan<byte> Text(SampleScope scope, SampleExpression expression)
    {
        if (!expression.Evaluate(scope, SampleType.Str, out var sample))
        {
            return default;
        }

        return sample.Bytes;
    }

    private static SampleExpression Fetch(string name) => SampleParser.Parse(name, new(), out _)!;
}
