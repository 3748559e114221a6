using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>Literal text that is used in place of a log format.</summary>
internal sealed unsafe class TextFormat(string text) : IFormatString
{
    private readonly SampleArgument _text = new(ArgumentType.Text, text);

    public int Write(SampleScope scope, byte* into, int capacity)
    {
        int length = Math.Min(_text.Length, capacity);
        _text.Bytes[..length].CopyTo(new Span<byte>(into, length));
        return length;
    }
}
