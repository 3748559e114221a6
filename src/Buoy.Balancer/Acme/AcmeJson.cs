using System.Buffers;
using System.Text;
using System.Text.Json;

namespace Buoy.Balancer.Acme;

/// <summary>The JSON helpers that the ACME protocol needs.</summary>
internal static class AcmeJson
{
    /// <summary>Returns a JSON object without white space. Its members keep their order.</summary>
    public static string Object(Action<Utf8JsonWriter> writeMembers)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(bytes);
        json.WriteStartObject();
        writeMembers(json);
        json.WriteEndObject();
        json.Flush();
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    /// <summary>Returns a JSON object whose members are all strings.</summary>
    public static string Strings(params (string Name, string Value)[] members) => Object(json =>
    {
        foreach (var (name, value) in members)
        {
            json.WriteString(name, value);
        }
    });

    /// <summary>Writes a member whose value is JSON already.</summary>
    public static void WriteJson(this Utf8JsonWriter json, string name, string value)
    {
        json.WritePropertyName(name);
        json.WriteRawValue(value);
    }

    /// <summary>
    /// Parses a response's JSON object. Returns an empty object if the body is not one. The bytes need not be valid
    /// UTF-8.
    /// </summary>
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

    /// <summary>Returns a member of any kind, or an undefined element if it is missing.</summary>
    public static JsonElement Child(this JsonElement value, string name)
    {
        if (value.ValueKind == JsonValueKind.Object && value.TryGetProperty(name, out var member))
        {
            return member;
        }

        return default;
    }

    /// <summary>Returns a string member, or an empty string if it is missing or not a string.</summary>
    public static string Member(this JsonElement value, string name)
    {
        if (value.Child(name) is not { ValueKind: JsonValueKind.String } member)
        {
            return "";
        }

        return member.GetString()!;
    }

    /// <summary>Returns the items of an array member, or none if it is missing or not an array.</summary>
    public static IEnumerable<JsonElement> Members(this JsonElement value, string name) =>
        value.Child(name) is { ValueKind: JsonValueKind.Array } list ? list.EnumerateArray() : [];

    private static readonly JsonElement Empty = Read("{}"u8);
}
