using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// The native functions that give Lua scripts fetches, converters, variables and a transaction's private value.
/// </summary>
internal static unsafe class SampleNatives
{
    public static readonly (string, LuaNative)[] All =
    [
        ("sample_name", SampleName),
        ("fetch", Fetch),
        ("convert", Convert),
        ("get_var", GetVariable),
        ("set_var", SetVariable),
        ("unset_var", UnsetVariable),
        ("get_priv", static (call, s) =>
            TransactionOf(call).Private is { } kept ? s.PushKept(kept.Reference) : s.PushNil()),
        ("set_priv", SetPrivate),
    ];

    /// <summary>
    /// Arguments: the name of a Lua method, and whether it stands for a converter rather than a fetch.
    /// </summary>
    private static int SampleName(LuaCall call, LuaStack s)
    {
        string? name = call.State.Samples.NameOf(s.Text(1), s.IsTrue(2));
        if (name is null && LuaExpressions.IsMissing(s.Text(1), s.IsTrue(2)))
        {
            call.NoteMissing($"'{s.Text(1)}' is not supported", isFunction: true);
        }

        return s.Push(name);
    }

    public static SampleScope StreamOf(LuaCall call) =>
        call.Scope ?? throw new LuaFaultException("there is no transaction here");

    public static SampleScope AnyScope(LuaCall call)
    {
        if (call.Scope is { } own)
        {
            return own;
        }

        var bare = call.State.Samples.Bare;
        bare.Temporary.Reset();
        bare.Failure = null;
        bare.Settings = call.State.Runtime.Control?.State.Config;
        bare.ProcessVariables = call.State.Runtime.Control?.State.Variables;
        return bare;
    }

    /// <summary>
    /// Arguments: the fetch's name, whether the result must be a string, and then the fetch's own arguments.
    /// </summary>
    private static int Fetch(LuaCall call, LuaStack s)
    {
        var scope = StreamOf(call);
        var mark = scope.Temporary.Mark;
        bool exists = call.State.Samples.Find(call, s, 3, isConverter: false).Evaluate(scope, out var sample);
        _ = Push(call, s, scope, exists, ref sample, asText: s.IsTrue(2));
        scope.Temporary.Mark = mark;
        return 1;
    }

    /// <summary>
    /// Arguments: the converter's name, whether the result must be a string, the input, and then the converter's own
    /// arguments.
    /// </summary>
    private static int Convert(LuaCall call, LuaStack s)
    {
        var (entry, arguments) = call.State.Samples.Find(call, s, 4, isConverter: true).Converters[0];
        var scope = AnyScope(call);
        var sample = s.SampleAt(3);
        var mark = scope.Temporary.Mark;

        // The input is copied, because Lua strings must not be changed in place. A large one is copied to the heap,
        // because it may not fit into the scope's memory.
        fixed (byte* large = sample.IsText && sample.Length > scope.BufferSize ? sample.Bytes.ToArray() : null)
        {
            if (large != null)
            {
                sample.SetText(large, sample.Length);
            }

            bool exists = (!sample.IsText || large != null || sample.SetCopy(scope, sample.Bytes))
                && SampleCasts.Apply(scope, ref sample, entry.Input) && entry.Run(scope, arguments, ref sample);
            _ = Push(call, s, scope, exists, ref sample, asText: s.IsTrue(2));
        }

        scope.Temporary.Mark = mark;
        return 1;
    }

    private static int Push(LuaCall call, LuaStack s, SampleScope scope, bool exists, ref Sample sample, bool asText)
    {
        if (exists && !asText && sample.Type is SampleType.Bool or SampleType.Sint)
        {
            if (sample.Type == SampleType.Bool && call.State.Runtime.Settings.HasBooleans)
            {
                return s.Push(sample.Integer != 0);
            }

            return s.Push(sample.Integer);
        }

        if (exists && (sample.IsText || SampleCasts.Apply(scope, ref sample, SampleType.Str)))
        {
            return s.Push(sample.Bytes);
        }

        if (asText)
        {
            return s.Push(""u8);
        }

        return s.PushNil();
    }

    private static int GetVariable(LuaCall call, LuaStack s)
    {
        var scope = AnyScope(call);
        var sample = default(Sample);
        bool exists = call.State.Variables.Find("", s.Bytes(2), create: false, out _) is { } name
            && scope.TryGetVariable(name, ref sample);
        return Push(call, s, scope, exists, ref sample, asText: false);
    }

    /// <summary>
    /// As in HAProxy, an invalid name returns false, and <c>ifexist</c> matters only for <c>proc.</c> variables.
    /// </summary>
    private static int SetVariable(LuaCall call, LuaStack s)
    {
        var text = s.Count >= 3 ? s.Bytes(2) : throw new LuaException("'set_var' needs a name and a value");
        bool creates = !s.IsTrue(4) || !text.StartsWith("proc."u8);
        if (call.State.Variables.Find("", text, creates, out string error) is { } name)
        {
            return s.Push(StreamOf(call).SetVariable(name, s.SampleAt(3)));
        }

        if (creates && IsValidName(s.Text(2)))
        {
            throw new LuaFaultException(error);
        }

        return s.Push(false);
    }

    private static bool IsValidName(string name) =>
        VariableName.Parse(name, out string error, maxNames: 0) is not null || error.Length == 0;

    private static int UnsetVariable(LuaCall call, LuaStack s)
    {
        var name = call.State.Variables.Find("", s.Bytes(2), create: false, out _);
        if (name is not null)
        {
            StreamOf(call).UnsetVariable(name.Value);
        }

        return s.Push(name is not null || IsValidName(s.Text(2)));
    }

    private static int SetPrivate(LuaCall call, LuaStack s)
    {
        var transaction = s.Count == 2 ? TransactionOf(call) : throw new LuaException("'set_priv' needs one value");
        transaction.ReleasePrivate();
        transaction.Private = (call.State, s.Keep(2));
        return 0;
    }

    public static LuaTransaction TransactionOf(LuaCall call) =>
        (call.Scope as StreamScope)?.Stream?.Attachment<LuaTransaction>(call.State)
        ?? throw new LuaFaultException("there is no transaction here");
}
