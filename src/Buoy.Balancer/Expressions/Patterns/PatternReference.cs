using System.Runtime.InteropServices;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// A list of patterns that the runtime API and rules can change: a file, shared by all that name it, or the inline
/// patterns of one <c>acl</c> (management manual, "show map"). Changes take its lock, and lookups read the current
/// version without one.
/// <code>
///   Add(…)  → element → one entry per set → the index of its version
///   Prepare → number → Add(…, number) … → Commit(number): that version becomes current, older ones are dropped
/// </code>
/// </summary>
internal sealed class PatternReference(string file, SourcePlace place)
{
    private static long _order;
    private readonly Lock _lock = new();

    /// <summary>The elements in order. Deleted ones stay until they make up half of the list.</summary>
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

    /// <summary>The file as named in the configuration. It is empty for an ACL's inline patterns.</summary>
    public string File { get; } = file;

    public SourcePlace Place { get; } = place;

    /// <summary>
    /// The number after <c>#</c>. It is assigned once the configuration is read, unless <c>-u</c> set it.
    /// </summary>
    public int Id { get; set; } = -1;

    public bool UsedByAcl { get; private set; }

    public bool UsedByMap { get; private set; }

    /// <summary>Whether the file is read as two columns, key and value.</summary>
    public bool HasValues { get; init; }

    /// <summary>The version that lookups use.</summary>
    public Generation Current => Volatile.Read(ref _served);

    /// <summary>Whether rules change the list.</summary>
    public bool FollowsTraffic { get; private set; }

    public uint NextGeneration { get; private set; }

    public IReadOnlyList<PatternSet> Sets => _sets;

    /// <summary>The number of elements in all versions times the number of sets, which is how HAProxy counts.</summary>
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

    /// <summary>The description in the runtime API's list of maps and ACLs.</summary>
    public string Description { get; private set; } = "";

    /// <summary>Records a use of the list. An ACL that reads it as a map counts as both ACL and map.</summary>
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

    /// <summary>Loads the lines of the file, before any set is added. Empty lines and comments are skipped.</summary>
    public void Load(ReadOnlySpan<byte> content)
    {
        int lines = content.Count((byte)'\n') + content.Count((byte)'\r') - content.Count("\r\n"u8) + 1, number = 0;
        long order = Interlocked.Add(ref _order, lines) - lines;
        var values = new MapValueInterner(lines);
        _elements.Capacity = lines;
        foreach (var range in content.SplitAny("\r\n"u8))
        {
            // As for StreamReader, a line ends with CR, LF or both.
            if (content[..range.Start].EndsWith((byte)'\r') && content[range.Start..].StartsWith((byte)'\n'))
            {
                continue;
            }

            // A comment has its '#' in the first column. A pattern that begins with '#' has a blank before it.
            var line = content[range];
            var text = line.TrimStart(" \t"u8);
            number++;
            if (text.Length == 0 || line[0] == '#')
            {
                continue;
            }

            int blank = HasValues ? text.IndexOfAny((byte)' ', (byte)'\t') : -1;
            int end = blank >= 0 ? blank : text.Length;
            byte[]? value = HasValues ? values.Copy(text[end..].Trim(" \t"u8)) : null;
            _elements.Add(new PatternElement(++order, _current.Number, text[..end].ToArray(), value, number));
        }
    }

    /// <summary>
    /// Adds a set, which indexes the elements for one matching method. Returns null and an error if an element is
    /// invalid for it.
    /// </summary>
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
                    if (element.Line > 0)
                    {
                        error += $" at line {element.Line} of file '{File}'";
                    }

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
    /// Adds an element to the current version or to the given one. Returns an error if the element is invalid for a set
    /// or the version was not prepared, and otherwise null.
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
                return $"This version does not exist yet. 'prepare {(UsedByMap ? "map" : "acl")}' makes one.";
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

    /// <summary>Sets the value of all elements with that pattern in the current version.</summary>
    /// <returns>
    /// False if there is no such element, or if the value is invalid, in which case the error is set.
    /// </returns>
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

    /// <summary>
    /// Deletes all elements with that pattern from the current version. Returns false if there is none.
    /// </summary>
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

    /// <summary>Allocates the number of a new version.</summary>
    public uint Prepare()
    {
        lock (_lock)
        {
            return ++NextGeneration;
        }
    }

    /// <summary>Allocates all version numbers up to this one, to match another node.</summary>
    public void Prepare(uint number)
    {
        lock (_lock)
        {
            NextGeneration = Math.Max(NextGeneration, number);
        }
    }

    /// <summary>
    /// Returns an element's pattern and its position among the current elements with that pattern. Returns null if the
    /// current version has no such element.
    /// </summary>
    public (string Pattern, int Nth)? Locate(long id)
    {
        lock (_lock)
        {
            if (ById(id) is not [var e])
            {
                return null;
            }

            int nth = InForce(e.Pattern).IndexOf(e);
            return nth >= 0 ? (e.Pattern, nth) : null;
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

    /// <summary>
    /// Makes a version current and drops the older ones. Returns false if no such version was prepared.
    /// </summary>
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
            return _elements.FindAll(e => !e.Deleted && e.Generation == number);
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

    /// <summary>
    /// Registers an action that runs once, before the next pattern is added to any version. For use while loading.
    /// </summary>
    public void BeforeAdding(Action action) => _beforeAdding += action;

    /// <summary>
    /// Declares that rules will change elements, and builds the lookup table for that before there is traffic.
    /// </summary>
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
