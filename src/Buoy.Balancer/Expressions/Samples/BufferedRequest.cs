using System.Runtime.CompilerServices;
using Buoy.Http;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>The bytes that wait in a TCP stream, read as an HTTP request when a rule asks for a part of one.</summary>
internal sealed unsafe class BufferedRequest
{
    private HttpHead _head = new();

    /// <summary>
    /// A copy for the parser, which modifies its input, while the server must get the bytes as they came.
    /// </summary>
    private byte[] _copy = [];

    /// <summary>Loads the scope's request if its headers are complete.</summary>
    public ParseResult Load(SampleScope scope)
    {
        int length = scope.RequestLength, fields = scope.Request.Lines.Length / 2;
        if (scope.RequestBytes == null || length == 0)
        {
            return ParseResult.Incomplete;
        }

        if (_copy.Length < length)
        {
            _copy = GC.AllocateUninitializedArray<byte>(2 * length, pinned: true);
        }

        if (_head.Fields.Length < fields)
        {
            _head = new HttpHead(fields);
        }

        new ReadOnlySpan<byte>(scope.RequestBytes, length).CopyTo(_copy);
        byte* copy = (byte*)Unsafe.AsPointer(ref _copy[0]);
        _head.IsForRules = true;
        var result = _head.ParseRequest(copy, length);
        if (result == ParseResult.Complete)
        {
            scope.Request.LoadRequest(_head, copy);
        }

        return result;
    }
}
