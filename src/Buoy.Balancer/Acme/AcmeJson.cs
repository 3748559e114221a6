using System.Text;
using System.Text.Json;

namespace Buoy.Balancer.Acme;

/// <summary>What of JSON the protocol needs.</summary>
internal static class AcmeJson
{
    /// <summary>A string with its quotes.</summary>
    public static string Text(string text) => $"\"{JsonEncodedText.Encode(text)}\"";

    /// <summary>The object in a response; an empty one where it is none. Bytes need not be valid UTF-8.</summary>
    public static JsonElement Read(ReadOnlySpan<byte> body)
    {
        try
        {
            var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(body)));
            var value = JsonElement.ParseValue(ref reader);
            return value.ValueKind == JsonValueKind.Object ? value : Empty;
        }
        catch (JsonException)
        {
            return Empty;
        }
    }

    /// <summary>A member of any kind; undefined = it is not there.</summary>
    public static JsonElement Child(this JsonElement value, string name)
    {
        if (value.ValueKind == JsonValueKind.Object && value.TryGetProperty(name, out var member))
        {
            return member;
        }

        return default;
    }

    /// <summary>A member that is a string; empty = it is not there.</summary>
    public static string Member(this JsonElement value, string name)
    {
        if (value.Child(name) is not { ValueKind: JsonValueKind.String } member)
        {
            return "";
        }

        return member.GetString()!;
    }

    /// <summary>The members of a list; none where there is no list.</summary>
    public static IEnumerable<JsonElement> Members(this JsonElement value, string name) =>
        value.Child(name) is { ValueKind: JsonValueKind.Array } list ? list.EnumerateArray() : [];

    private static readonly JsonElement Empty = Read("{}"u8);
}
