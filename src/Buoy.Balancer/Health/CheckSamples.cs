using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Expressions.Samples.Converters;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Health;

/// <summary>
/// Evaluates expressions for a check's rules (configuration manual 7.3, "tcp-check rule"), which can use the reply so
/// far, the connection, and variables. All checks of the control thread share the scope, so it is filled again for each
/// evaluation. The variables belong to this run and are freed with it.
/// </summary>
internal sealed unsafe class CheckSamples(SampleScope scope, int backend, int server) : IDisposable
{
    private readonly VariableStore _session = new();
    private readonly VariableStore _check = new();
    private byte[] _received = [];
    private int _length;
    private HttpCheckReply? _reply;

    /// <summary>Returns the monotonic time in milliseconds.</summary>
    public required Func<long> Now { get; init; }

    /// <summary>
    /// Returns the check's socket, or -1 if there is none. Its addresses are read at each evaluation.
    /// </summary>
    public Func<int> Socket { get; init; } = static () => -1;

    /// <summary>
    /// Records the bytes received so far, and the parsed reply if it is HTTP and its headers are complete.
    /// </summary>
    public void Received(ReadOnlySpan<byte> data, HttpCheckReply? reply)
    {
        if (_received.Length < data.Length)
        {
            _received = GC.AllocateUninitializedArray<byte>(Math.Max(1024, data.Length * 2), pinned: true);
        }

        data.CopyTo(_received);
        _length = data.Length;
        _reply = reply;
    }

    /// <summary>Evaluates a format to a Latin-1 string.</summary>
    public string Text(IFormatString format)
    {
        Fill();
        return ByteText.Of(new(ScratchText.Of(scope, format, out int length), length));
    }

    /// <summary>Evaluates an expression to a number. Returns null if it gives none.</summary>
    public long? Number(SampleExpression expression)
    {
        Fill();
        if (!expression.Evaluate(scope, out var sample))
        {
            return null;
        }

        // A binary sample cannot be cast to a number, so its leading digits are parsed.
        if (sample.Type == SampleType.Bin)
        {
            return Units.Atol(ByteText.Of(sample.Bytes), out _);
        }

        if (SampleCasts.Apply(scope, ref sample, SampleType.Sint))
        {
            return sample.Integer;
        }

        return null;
    }

    /// <summary>
    /// Runs <c>set-var</c> or <c>set-var-fmt</c>. If there is no sample, the variable is not changed.
    /// </summary>
    public void Set(CheckSetVariable rule)
    {
        string text = rule.Value?.Evaluate(this) ?? "";
        Fill();
        var sample = default(Sample);
        bool found = rule.Expression is { } e ? e.Evaluate(scope, out sample)
            : sample.SetCopy(scope, ByteText.Bytes(text));
        if (found && VariableConverters.Hold(scope, rule.Name, rule.Conditions, sample))
        {
            scope.SetVariable(rule.Name, sample);
        }
    }

    /// <summary>unset-var.</summary>
    public void Unset(VariableName name)
    {
        Fill();
        scope.UnsetVariable(name);
    }

    public void Dispose()
    {
        _session.Dispose();
        _check.Dispose();
    }

    private void Fill()
    {
        scope.Temporary.Reset();
        scope.Now = Now();
        scope.CurrentProxy = backend;
        scope.Backend = backend;
        scope.Server = server;
        scope.Final = true;
        scope.IsResponse = true;
        scope.SessionVariables = _session;
        scope.CheckVariables = _check;
        scope.ServerFd = Socket();
        scope.AskServerAddresses();
        bool http = _reply is not null;
        scope.Http = http;
        scope.ResponseBytes = http || _length == 0 ? null : Fixed(_received);
        scope.ResponseLength = http ? 0 : _length;
        scope.Response.Clear();
        if (_reply is { } reply)
        {
            Load(reply);
        }
    }

    private void Load(HttpCheckReply reply)
    {
        var m = scope.Response;
        m.Status = reply.Status;
        m.Minor = reply.Minor;
        m.Present = true;
        byte* reason = Copy(ByteText.Bytes(reply.Reason));
        m.SetReason(reason, reason == null ? 0 : reply.Reason.Length);
        foreach (var (name, value) in reply.Fields)
        {
            byte* n = Copy(ByteText.Bytes(name)), v = Copy(ByteText.Bytes(value));
            if (n == null || v == null)
            {
                return;
            }

            m.Add(n, name.Length, v, value.Length);
        }

        byte* body = Copy(reply.Body);
        m.SetBody(body, body == null ? 0 : reply.Body.Length, reply.Complete);
    }

    /// <summary>
    /// Copies the bytes to the scope's memory. Returns null if that is used up, although it is sized to hold a reply.
    /// </summary>
    private byte* Copy(ReadOnlySpan<byte> text)
    {
        byte* p = scope.Temporary.Take(text.Length);
        if (p != null)
        {
            text.CopyTo(new Span<byte>(p, text.Length));
        }

        return p;
    }

    private static byte* Fixed(byte[] pinned) =>
        (byte*)System.Runtime.CompilerServices.Unsafe.AsPointer(ref pinned[0]);
}
