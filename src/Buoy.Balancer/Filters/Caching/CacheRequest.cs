using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Filters.Caching;

/// <summary>
/// One request's use of a cache: its key, and the entry that it reads or writes. It is pooled with the stream's rules.
/// </summary>
internal sealed unsafe class CacheRequest : IBodyFilter
{
    private readonly RetainedText _key = new(), _origin = new();
    private CacheEntry* _entry;
    private byte* _lastBlock;

    /// <summary>Precedes the name and the value of a stored field.</summary>
    private readonly record struct FieldHeader(int ValueLength, ushort NameLength, ushort Known);

    /// <summary>The cache, or null while the request uses none.</summary>
    public HttpCache? Cache { get; private set; }

    /// <summary>The same request's use of another cache.</summary>
    public CacheRequest? Next { get; private set; }

    /// <summary>The last element of the list, from this one on, that is a cache hit, or null.</summary>
    public CacheRequest? Hit => Next?.Hit ?? (IsHit ? this : null);

    public ReadOnlySpan<byte> Key => _key.Bytes;

    public uint Hash { get; private set; }

    /// <summary>
    /// The values of all Origin headers, each followed by a line feed. They control access, so they are compared in
    /// full and not by a hash.
    /// </summary>
    public ReadOnlySpan<byte> Origin => _origin.Bytes;

    public ContentCodings Codings { get; private set; }

    public uint Referer { get; private set; }

    /// <summary>Whether the request's method is safe, that is, read-only.</summary>
    public bool IsSafe { get; set; }

    public bool MayStore { get; set; }

    public bool IsHit { get; private set; }

    public bool IsStoring => !IsHit && _entry != null;

    /// <summary>The times of the stored response. Valid only for a hit.</summary>
    public CacheTimes Times => _entry->Times;

    /// <summary>Returns the element of the list that belongs to that cache, or else an unused one.</summary>
    public CacheRequest For(HttpCache cache)
    {
        if (Cache is null || Cache == cache)
        {
            return this;
        }

        return (Next ??= new()).For(cache);
    }

    public void Begin(HttpCache cache, HttpMessage m)
    {
        Release();
        Cache = cache;
        IsHit = false;
        int host = m.UriBytes.StartsWith((byte)'/') ? m.Find("host"u8) : -1;

        if (host < 0)
        {
            _ = _key.Set([]).Append(m.UriBytes);
        }
        else
        {
            // The key includes the scheme, which the same request has in HTTP/2 over TLS.
            _ = _key.Set("https://"u8).Append(m.Lines[host].ValueBytes).Append(m.UriBytes);
        }

        // Clients choose the keys, so use the string hash, which has a secret seed. It works on pairs of bytes and
        // would miss an odd last byte, which is therefore added.
        Hash = unchecked((uint)string.GetHashCode(MemoryMarshal.Cast<byte, char>(Key)) + (Key.IsEmpty ? 0u : Key[^1]));
        bool varies = cache.Config.ProcessVary;
        (Codings, Referer) = varies ? (AcceptedEncodings.Of(m), VaryKey.HashReferer(m)) : (ContentCodings.All, 0);
        _ = _origin.Set([]);
        for (int i = varies ? m.Find("origin"u8) : -1; i >= 0; i = m.Find("origin"u8, i + 1))
        {
            _ = _origin.Append(m.Lines[i].ValueBytes).Append("\n"u8);
        }
    }

    /// <summary>
    /// Looks up a stored response. It counts as a miss if the buffer cannot be made large enough for it.
    /// </summary>
    public bool Find(CacheBuffer buffer, long now)
    {
        _entry = Cache!.Find(this, now);
        if (_entry != null && !buffer.Reserve(_entry->Length))
        {
            MayStore = false;
            Release();
        }

        IsHit = _entry != null;
        return IsHit;
    }

    /// <summary>Returns the ETag of a hit, or an empty span if it has none.</summary>
    public ReadOnlySpan<byte> EntityTag(CacheBuffer buffer)
    {
        Cache!.Blocks.Read((byte*)_entry, new(buffer.Start, _entry->ReasonAt));
        return new(buffer.Start + _entry->TagAt, _entry->TagLength);
    }

    /// <summary>Copies a hit into the buffer, and points the message to it.</summary>
    public void Load(CacheBuffer buffer, HttpMessage m, bool withBody)
    {
        Cache!.Blocks.Read((byte*)_entry, new(buffer.Start, withBody ? _entry->Length : _entry->BodyAt));
        m.Clear();
        m.Present = true;
        m.Minor = 1;
        m.Status = 200;
        m.SetReason(buffer.Start + _entry->ReasonAt, _entry->ReasonLength);
        byte* body = buffer.Start + _entry->BodyAt;
        for (byte* at = body - _entry->FieldsLength; at < body;)
        {
            var header = Unsafe.ReadUnaligned<FieldHeader>(at);
            at += sizeof(FieldHeader);
            m.Add(at, header.NameLength, at + header.NameLength, header.ValueLength, (KnownField)header.Known);
            at += header.NameLength + header.ValueLength;
        }

        if (withBody)
        {
            m.SetBody(body, _entry->BodyLength, complete: true);
        }
        else
        {
            m.SetBody(null, 0, complete: true);
        }
    }

    /// <summary>Returns true if the message still has the body that <see cref="Load"/> gave it.</summary>
    public bool IsBodyOf(CacheBuffer buffer, HttpMessage m, out ReadOnlySpan<byte> trailers)
    {
        bool isLoaded = _entry != null && m.Body == buffer.Start + _entry->BodyAt;
        trailers = isLoaded ? new(m.Body + m.BodyLength, _entry->Length - _entry->BodyAt - m.BodyLength) : default;
        return isLoaded;
    }

    /// <summary>Begins to store a response, with the headers that it has now.</summary>
    public void Store(HttpMessage m, VaryKey vary, CacheTimes times)
    {
        Release();
        _entry = Cache!.Begin(this, vary, times, ref _lastBlock);
        if (_entry == null)
        {
            return;
        }

        int tagLine = m.Find("etag"u8);
        var tag = tagLine >= 0 ? m.Lines[tagLine].ValueBytes : default;
        _entry->TagLength = tag.Length;
        _entry->ReasonLength = m.ReasonLength;
        Add(tag);
        Add(m.ReasonBytes);
        for (int i = 0; i < m.Count; i++)
        {
            if (!m.Lines[i].NameBytes.SequenceEqual("age"u8) && m.Lines[i].Known != KnownField.Dropped)
            {
                AddField(m.Lines[i].NameBytes, m.Lines[i].ValueBytes, m.Lines[i].Known);
            }
        }

        if (m.Framing != Framing.Fields && m.Find("content-length"u8) < 0)
        {
            // The body had no declared length, and ended with its stream. The stored copy is served as chunked.
            AddField("transfer-encoding"u8, "chunked"u8, KnownField.TransferEncoding);
        }

        if (_entry != null)
        {
            _entry->FieldsLength = _entry->Length - _entry->BodyAt;
        }
    }

    public void Add(ReadOnlySpan<byte> content)
    {
        if (_entry != null
            && ((long)_entry->Length + content.Length > Math.Min(_entry->ReasonAt + Cache!.MaxObjectSize, int.MaxValue)
                || !Cache.Append(_entry, ref _lastBlock, content)))
        {
            Release();
        }
    }

    public void Complete(ReadOnlySpan<byte> trailers)
    {
        Add(trailers);
        if (_entry != null)
        {
            _entry->BodyLength = _entry->Length - _entry->BodyAt - trailers.Length;
            Cache!.Complete(_entry, this);
            Release();
        }
    }

    /// <summary>Releases the reference to the entry. A response that is not complete is not stored.</summary>
    public void Release()
    {
        if (_entry != null)
        {
            Cache!.Release(_entry);
            _entry = null;
        }
    }

    public void ReleaseAll()
    {
        Release();
        Next?.ReleaseAll();
    }

    public void Reset()
    {
        Release();
        Cache = null;
        IsHit = false;
        Next?.Reset();
    }

    private void AddField(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, KnownField known)
    {
        if (name.Length > ushort.MaxValue)
        {
            Release();
            return;
        }

        var header = new FieldHeader(value.Length, (ushort)name.Length, (ushort)known);
        Add(new(&header, sizeof(FieldHeader)));
        Add(name);
        Add(value);
    }
}
