namespace Buoy.Balancer.Expressions.Samples;

/// <summary>How long a variable lives (manual 7.3.2, "var").</summary>
internal enum VariableScope : byte
{
    Process,
    Session,
    Transaction,
    Request,
    Response,
    Check,
}

/// <summary>A variable's scope and the number of its name.</summary>
internal readonly record struct VariableName(VariableScope Scope, int Id)
{
    private static readonly Dictionary<string, int> Ids = new(StringComparer.Ordinal);

    /// <summary>Whether the variable belongs to the parent stream, as in <c>ptxn.name</c>.</summary>
    public bool IsParents { get; init; }

    /// <summary>
    /// Parses a name such as <c>txn.name</c>. Returns null and an error if it is invalid.
    /// </summary>
    /// <param name="maxNames">
    /// Limits the known names, which are kept forever. Beyond it, a new name returns null without an error.
    /// </param>
    /// <param name="onlyReads">True if the variable is only read, which allows the scopes of a parent stream.</param>
    /// <param name="following">What follows the name on its line. A syntax error quotes it too, as in HAProxy.</param>
    public static VariableName? Parse(
        string text, out string error, int maxNames = int.MaxValue, bool onlyReads = false, string following = "")
    {
        int dot = text.IndexOf('.');
        VariableScope? scope = dot < 0 ? null : text[..dot] switch
        {
            "proc" => VariableScope.Process,
            "sess" => VariableScope.Session,
            "txn" => VariableScope.Transaction,
            "req" => VariableScope.Request,
            "res" => VariableScope.Response,
            "check" => VariableScope.Check,
            _ => null,
        };
        error = "";
        if (dot > 0 && text[..dot] is "psess" or "ptxn" or "preq" or "pres")
        {
            error = $"the scope '{text[..dot]}' can only be read, by var()";
            if (onlyReads && Parse(text[1..], out error) is { } own)
            {
                return own with { IsParents = true };
            }

            return null;
        }

        if (scope is null || dot == text.Length - 1)
        {
            error = $"the variable '{text}' has no scope. Begin its name with proc., sess., txn., req., res. or check.";
            return null;
        }

        string name = text[(dot + 1)..];
        foreach (char c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('_' or '.'))
            {
                error = $"invalid syntax at char '{text[text.IndexOf(c, dot + 1)..]}{following}'";
                return null;
            }
        }

        lock (Ids)
        {
            if (!Ids.TryGetValue(name, out int id))
            {
                if (Ids.Count >= maxNames)
                {
                    return null;
                }

                id = Ids.Count;
                Ids.Add(name, id);
            }

            return new VariableName(scope.Value, id);
        }
    }
}

/// <summary>Variables of one scope. Text is copied in; its memory is kept for the next use of the store.</summary>
internal sealed unsafe class VariableStore : IDisposable
{
    private struct Entry
    {
        public int Id;
        public bool Set;
        public Sample Value;
        public int Capacity;
        public byte* Memory;
    }

    private Entry[] _entries = [];
    private int _count;

    ~VariableStore() => Free();

    /// <summary>
    /// Returns false if the variable is not set. A text value points into the store, and is valid until the variable is
    /// set again.
    /// </summary>
    public bool TryGet(int id, ref Sample sample)
    {
        for (int i = 0; i < _count; i++)
        {
            ref var e = ref _entries[i];
            if (e.Id == id && e.Set)
            {
                var flags = sample.Flags;
                sample = e.Value;
                sample.Flags = flags;
                return true;
            }
        }

        return false;
    }

    public void Set(int id, in Sample value)
    {
        ref var e = ref Find(id);
        byte* data = value.Data;
        bool text = value.IsText || (value.Type == SampleType.Method && value.Integer == (long)HttpMethod.Other);
        if (text && e.Capacity < value.Length)
        {
            byte* old = e.Memory;
            e.Capacity = Math.Max(64, value.Length);
            e.Memory = (byte*)NativeMemory.Alloc((nuint)e.Capacity);
            // Copy before freeing the old memory, which may be the source.
            Buffer.MemoryCopy(data, e.Memory, e.Capacity, value.Length);
            NativeMemory.Free(old);
        }
        else if (text)
        {
            Buffer.MemoryCopy(data, e.Memory, e.Capacity, value.Length);
        }

        e.Value = value;
        e.Value.Data = e.Memory;
        e.Value.Flags = SampleFlags.None;
        e.Value.Cursor = 0;
        e.Set = true;
    }

    public void Unset(int id)
    {
        for (int i = 0; i < _count; i++)
        {
            if (_entries[i].Id == id)
            {
                _entries[i].Set = false;
            }
        }
    }

    /// <summary>Unsets all variables.</summary>
    public void Clear()
    {
        for (int i = 0; i < _count; i++)
        {
            _entries[i].Set = false;
        }
    }

    public void Dispose()
    {
        Free();
        GC.SuppressFinalize(this);
    }

    private ref Entry Find(int id)
    {
        int free = -1;
        for (int i = 0; i < _count; i++)
        {
            if (_entries[i].Id == id)
            {
                return ref _entries[i];
            }

            if (!_entries[i].Set)
            {
                free = i;
            }
        }

        if (free < 0)
        {
            if (_count == _entries.Length)
            {
                Array.Resize(ref _entries, Math.Max(4, _count * 2));
            }

            free = _count++;
        }

        _entries[free].Id = id;
        return ref _entries[free];
    }

    private void Free()
    {
        for (int i = 0; i < _count; i++)
        {
            NativeMemory.Free(_entries[i].Memory);
        }

        _entries = [];
        _count = 0;
    }
}

/// <summary>Variables of the process: shared by all shards, read by copy.</summary>
internal sealed class ProcessVariables
{
    private readonly VariableStore _store = new();

    /// <summary>
    /// Increases with each change. While it is unchanged, a reader uses its own copies and takes no lock.
    /// </summary>
    private long _version;

    /// <summary>One reader's copies. A value of the type Any stands for a variable that is not set.</summary>
    public sealed class Copies
    {
        public VariableStore Store { get; } = new();

        public (ProcessVariables? Owner, long Version) Of { get; set; }
    }

    public bool TryGet(SampleScope scope, int id, ref Sample sample)
    {
        var copies = scope.ProcessCopies;
        var current = (this, Volatile.Read(ref _version));
        if (copies.Of != current)
        {
            copies.Of = current;
            copies.Store.Clear();
        }

        var value = new Sample { Type = SampleType.Any };
        if (!copies.Store.TryGet(id, ref value))
        {
            lock (_store)
            {
                _ = _store.TryGet(id, ref value);
                copies.Store.Set(id, value);
            }
        }

        return value.Type != SampleType.Any && copies.Store.TryGet(id, ref sample)
            && (!sample.IsText || sample.SetCopy(scope, sample.Bytes, sample.Type));
    }

    public void Set(int id, in Sample value)
    {
        lock (_store)
        {
            _store.Set(id, value);
            _version++;
        }
    }

    public void Unset(int id)
    {
        lock (_store)
        {
            _store.Unset(id);
            _version++;
        }
    }
}
