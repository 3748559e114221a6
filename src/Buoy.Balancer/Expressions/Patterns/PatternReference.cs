using System.Runtime.InteropServices;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// A list of patterns that the runtime API and rules can change: a file, shared by all that name it, or the words of
/// one <c>acl</c> (management manual, "show map"). Changes take its lock; lookups read the version in force without
/// one.
/// <code>
///   Add(…)  → element → one entry per set → the index of its version
///   Prepare → number → Add(…, number) … → Commit(number): the indexes of that version are in force, older ones go
/// </code>
/// </summary>
internal sealed class PatternReference(string file, SourcePlace place)
{
    private static long _order;
    private readonly Lock _lock = new();

    /// <summary>In their order, with deleted ones until they are half of all.</summary>
    private readonly List<PatternElement> _elements = [];
    private int _deleted;

    /// <summary>The elements of each pattern. Only changes at run time need it, which most lists never see.</summary>
    private Dictionary<string, PatternElement[]>? _byPattern;
    private readonly Dictionary<uint, Generation> _generations = [];
    private readonly List<PatternSet> _sets = [];
    private readonly List<string> _users = [];
    private Generation _current = new(0, []);

    /// <summary>What lookups read. It is the current version, except during <see cref="Atomically"/>.</summary>
    private Generation _served = new(0, []);
    private bool _isRebuilt;
    private Action? _beforeAdding;

    /// <summary>A version: one index per set.</summary>
    internal sealed record Generation(uint Number, PatternIndex[] Indexes);

    /// <summary>The file as named in the configuration, empty for the words of an ACL.</summary>
    public string File { get; } = file;

    public SourcePlace Place { get; } = place;

    /// <summary>The number after <c>#</c>; given at the end of reading, unless <c>-u</c> did.</summary>
    public int Id { get; set; } = -1;

    public bool UsedByAcl { get; private set; }

    public bool UsedByMap { get; private set; }

    /// <summary>Read as two columns.</summary>
    public bool HasValues { get; init; }

    /// <summary>The version in force.</summary>
    public Generation Current => Volatile.Read(ref _served);

    /// <summary>Rules write into it.</summary>
    public bool FollowsTraffic { get; private set; }

    public uint NextGeneration { get; private set; }

    public IReadOnlyList<PatternSet> Sets => _sets;

    /// <summary>Elements of all versions, times the sets that use them, as the original counts.</summary>
    public long Count
    {
        get
        {
            lock (_lock)
            {
                return (long)(_elements.Count - _deleted) * _sets.Count;
            }
        }
    }

    /// <summary>What the list of the runtime API says about it.</summary>
    public string Description { get; private set; } = "";

    /// <summary>Notes who uses it: an ACL that reads it as a map is both.</summary>
    public void AddUser(bool map, string keyword, SourcePlace at, bool acl = false)
    {
        UsedByMap |= map;
        UsedByAcl |= acl || !map;
        if (File.Length == 0)
        {
            Description = $"acl '{keyword}' file '{at.File}' line {at.Line}";
            return;
        }

        _users.Add($"by {(map ? "map" : "acl")} at file '{at.File}' line {at.Line}");
        Description = $"pattern loaded from file '{File}' used {string.Join(", ", _users)}";
    }

    /// <summary>Takes the lines of its file, before it has a set. Empty lines and comments do not count.</summary>
    public void Load(ReadOnlySpan<byte> content)
    {
        int lines = content.Count((byte)'\n') + 1, number = 0;
        long order = Interlocked.Add(ref _order, lines) - lines;
        var values = new MapValueInterner(lines);
        _elements.Capacity = lines;
        foreach (var range in content.Split((byte)'\n'))
        {
            // A comment has its sharp in the first column; a pattern that begins with one has a blank before it.
            var line = content[range].TrimEnd((byte)'\r');
            var text = line.TrimStart(" \t"u8);
            number++;
            if (text.Length == 0 || line[0] == '#')
            {
                continue;
            }

            int end = HasValues && text.IndexOfAny((byte)' ', (byte)'\t') is >= 0 and var blank ? blank : text.Length;
            byte[]? value = HasValues ? values.Copy(text[end..].Trim(" \t"u8)) : null;
            _elements.Add(new PatternElement(++order, _current.Number, text[..end].ToArray(), value, number));
        }
    }

    /// <summary>Another way to look into it; null and an error where an element does not suit it.</summary>
    public PatternSet? AddSet(MatchMethod method, bool ignoreCase, MapOutput output, bool resolve, out string error)
    {
        lock (_lock)
        {
            var set = new PatternSet(this, _sets.Count, method, ignoreCase, output, resolve);
            var entries = new List<PatternEntry>(_elements.Count);
            var values = new MapValueInterner(_elements.Count);
            error = "";
            foreach (var element in _elements.Where(e => !e.Deleted))
            {
                if (Read(element, set, resolve, values, out error) is not { } entry)
                {
                    error += element.Line > 0 ? $" at line {element.Line} of file '{File}'" : "";
                    return null;
                }

                entries.Add(entry);
            }

            var index = PatternIndex.Create(method, ignoreCase);
            index.Reserve(entries.Count);
            foreach (var entry in entries)
            {
                entry.Element.Add(entry);
                index.Add(entry);
            }

            _sets.Add(set);
            PutInForce(new Generation(_current.Number, [.. _current.Indexes, index]));
            _generations[_current.Number] = _current;
            return set;
        }
    }

    /// <summary>
    /// Adds an element to the version in force or another one; an error where it does not suit a set or the version was
    /// not prepared.
    /// </summary>
    public string? Add(string pattern, string? value, uint? generation = null, bool resolve = false, int line = 0) =>
        Add(ByteText.Bytes(pattern), value is null ? null : ByteText.Bytes(value), generation, resolve, line);

    /// <inheritdoc cref="Add(string, string?, uint?, bool, int)"/>
    public string? Add(byte[] pattern, byte[]? value, uint? generation = null, bool resolve = false, int line = 0)
    {
        lock (_lock)
        {
            uint number = generation ?? _current.Number;
            if ((int)(NextGeneration - number) < 0)
            {
                return $"Version number in the future, please use 'prepare {(UsedByMap ? "map" : "acl")}' before.";
            }

            var element = new PatternElement(Interlocked.Increment(ref _order), number, pattern, value, line);
            foreach (var set in _sets)
            {
                if (Read(element, set, resolve, null, out string error) is not { } entry)
                {
                    return error;
                }

                element.Add(entry);
            }

            Insert(element);
            return null;
        }
    }

    /// <summary>Sets the value of all elements of that pattern in force.</summary>
    /// <returns>False = there is none, or the error says what is wrong with the value.</returns>
    public bool Set(string pattern, string value, out string? error)
    {
        lock (_lock)
        {
            return Set(InForce(pattern), value, out error);
        }
    }

    /// <summary>As <see cref="Set(string, string, out string?)"/> for the element of that number.</summary>
    public bool Set(long id, string value, out string? error)
    {
        lock (_lock)
        {
            return Set(ById(id), value, out error);
        }
    }

    /// <summary><c>http-request set-map</c>: sets the value, or adds the element.</summary>
    public void SetOrAdd(string pattern, string value)
    {
        lock (_lock)
        {
            if (!Set(InForce(pattern), value, out string? error) && error is null)
            {
                Add(pattern, value, line: PatternElement.OfRule);
            }
        }
    }

    /// <summary><c>http-request add-acl</c>: adds the element unless it is there.</summary>
    public void AddOnce(string pattern)
    {
        lock (_lock)
        {
            if (InForce(pattern).Count == 0)
            {
                Add(pattern, null, line: PatternElement.OfRule);
            }
        }
    }

    /// <summary>Deletes all elements of that pattern in force; false = there is none.</summary>
    public bool Delete(string pattern)
    {
        lock (_lock)
        {
            return Delete(InForce(pattern));
        }
    }

    /// <summary>Deletes the element of that number.</summary>
    public bool Delete(long id)
    {
        lock (_lock)
        {
            return Delete(ById(id));
        }
    }

    /// <summary>Deletes all elements of a version.</summary>
    public void Clear(uint? generation)
    {
        lock (_lock)
        {
            uint number = generation ?? _current.Number;
            if (number == _current.Number)
            {
                PutInForce(Empty(number));
                _generations[number] = _current;
            }
            else
            {
                _generations.Remove(number);
            }

            Purge(e => e.Generation == number);
        }
    }

    /// <summary>Runs changes that begin with <see cref="Clear"/>. No lookup sees the list half filled.</summary>
    public void Atomically(Action changes)
    {
        lock (_lock)
        {
            _isRebuilt = true;
            try
            {
                changes();
            }
            finally
            {
                _isRebuilt = false;
                PutInForce(_current);
            }
        }
    }

    /// <summary>Gives out a new version's number.</summary>
    public uint Prepare()
    {
        lock (_lock)
        {
            return ++NextGeneration;
        }
    }

    /// <summary>Gives out the numbers up to this one, as another node has.</summary>
    public void Prepare(uint number)
    {
        lock (_lock)
        {
            NextGeneration = Math.Max(NextGeneration, number);
        }
    }

    /// <summary>An element in force: its pattern, and its place among those with the same. Null: none.</summary>
    public (string Pattern, int Nth)? Locate(long id)
    {
        lock (_lock)
        {
            if (ById(id) is [var e] && InForce(e.Pattern).IndexOf(e) is >= 0 and var nth)
            {
                return (e.Pattern, nth);
            }

            return null;
        }
    }

    /// <summary>The reverse of <see cref="Locate"/>.</summary>
    public long? IdOf(string pattern, int nth)
    {
        lock (_lock)
        {
            return InForce(pattern).ElementAtOrDefault(nth)?.Order;
        }
    }

    /// <summary>Puts a version in force and drops the older ones; false = no such version was prepared.</summary>
    public bool Commit(uint number)
    {
        lock (_lock)
        {
            if ((int)(NextGeneration - number) < 0 || (int)(number - _current.Number) <= 0)
            {
                return false;
            }

            PutInForce(At(number));
            foreach (uint old in _generations.Keys.Where(k => (int)(k - number) < 0).ToList())
            {
                _generations.Remove(old);
            }

            Purge(e => (int)(e.Generation - number) < 0);
            return true;
        }
    }

    /// <summary>The elements of a version in order.</summary>
    public IReadOnlyList<PatternElement> Elements(uint? generation = null)
    {
        lock (_lock)
        {
            uint number = generation ?? _current.Number;
            return [.. _elements.Where(e => !e.Deleted && e.Generation == number)];
        }
    }

    /// <summary>Makes an element ready for a set, with its value.</summary>
    private static PatternEntry? Read(
        PatternElement element, PatternSet set, bool resolve, MapValueInterner? values, out string error)
    {
        var value = element.WrittenValue switch
        {
            null => null,
            var text when values is not null && set.Output == MapOutput.Text => values.Share(text),
            var text => MapValue.Read(text, set.Output),
        };
        if (value is null && element.WrittenValue is not null)
        {
            error = $"unable to parse '{element.Sample}'";
            return null;
        }

        var entry = PatternReader.Read(element, set.Method, set.IgnoreCase, resolve && set.Resolve, out error);
        if (entry is not null)
        {
            entry.Value = value;
        }

        return entry;
    }

    private bool Set(IReadOnlyList<PatternElement> elements, string value, out string? error)
    {
        error = null;
        byte[] text = ByteText.Bytes(value);
        var values = new MapValue[_sets.Count];
        for (int i = 0; i < values.Length; i++)
        {
            if (MapValue.Read(text, _sets[i].Output) is not { } v)
            {
                error = elements.Count > 0 ? $"unable to parse '{value}'" : null;
                return false;
            }

            values[i] = v;
        }

        foreach (var element in elements)
        {
            element.WrittenValue = text;
            for (int i = 0; i < values.Length; i++)
            {
                element[i].Value = values[i];
            }
        }

        return elements.Count > 0;
    }

    private bool Delete(List<PatternElement> elements)
    {
        foreach (var element in elements)
        {
            Remove(element);
        }

        return elements.Count > 0;
    }

    /// <summary>Calls that once, before the next pattern is added to any version. For use while loading.</summary>
    public void BeforeAdding(Action action) => _beforeAdding += action;

    /// <summary>Rules will change elements: what that needs is made ready before there is traffic.</summary>
    public void ExpectChanges()
    {
        lock (_lock)
        {
            FollowsTraffic = true;
            _ = ByPattern;
        }
    }

    private Dictionary<string, PatternElement[]> ByPattern
    {
        get
        {
            if (_byPattern is null)
            {
                _byPattern = new(StringComparer.Ordinal);
                foreach (var element in _elements.Where(e => !e.Deleted))
                {
                    Note(element);
                }
            }

            return _byPattern;
        }
    }

    private void Note(PatternElement element)
    {
        ref var same = ref CollectionsMarshal.GetValueRefOrAddDefault(_byPattern!, element.Pattern, out _);
        same = [.. same ?? [], element];
    }

    private List<PatternElement> InForce(string pattern) =>
        [.. ByPattern.GetValueOrDefault(pattern, []).Where(e => e.Generation == _current.Number)];

    private List<PatternElement> ById(long id)
    {
        int low = 0, high = _elements.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = _elements[middle].Order < id ? (middle + 1, high) : (low, middle);
        }

        if (low < _elements.Count && _elements[low] is { Deleted: false } found && found.Order == id)
        {
            return [found];
        }

        return [];
    }

    private void PutInForce(Generation generation)
    {
        _current = generation;
        if (!_isRebuilt)
        {
            Array.ForEach(generation.Indexes, static index => index.Optimize());
            Volatile.Write(ref _served, generation);
        }
    }

    private Generation Empty(uint number) =>
        new(number, [.. _sets.Select(s => PatternIndex.Create(s.Method, s.IgnoreCase))]);

    private Generation At(uint number)
    {
        if (!_generations.TryGetValue(number, out var generation))
        {
            generation = number == _current.Number ? _current : Empty(number);
            _generations.Add(number, generation);
        }

        return generation;
    }

    private void Insert(PatternElement element)
    {
        _beforeAdding?.Invoke();
        _beforeAdding = null;
        _elements.Add(element);
        if (_byPattern is not null)
        {
            Note(element);
        }

        var indexes = At(element.Generation).Indexes;
        for (int i = 0; i < indexes.Length; i++)
        {
            indexes[i].Add(element[i]);
        }
    }

    private void Remove(PatternElement element)
    {
        var indexes = At(element.Generation).Indexes;
        for (int i = 0; i < indexes.Length; i++)
        {
            indexes[i].Remove(element[i]);
        }

        Forget(element);
    }

    private void Forget(PatternElement element)
    {
        element.Delete();
        _deleted++;
        if (_byPattern is not null)
        {
            string pattern = element.Pattern;
            PatternElement[] rest = [.. _byPattern[pattern].Where(e => !ReferenceEquals(e, element))];
            if (rest.Length > 0)
            {
                _byPattern[pattern] = rest;
            }
            else
            {
                _byPattern.Remove(pattern);
            }
        }

        if (_deleted > _elements.Count / 2)
        {
            _elements.RemoveAll(e => e.Deleted);
            _deleted = 0;
        }
    }

    /// <summary>Forgets elements whose indexes are gone already.</summary>
    private void Purge(Func<PatternElement, bool> which)
    {
        _elements.RemoveAll(e => e.Deleted || which(e));
        _deleted = 0;
        _byPattern = null;
    }
}
