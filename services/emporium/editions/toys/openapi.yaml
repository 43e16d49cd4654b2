# What the toy store's answers have of their own (`market/shared.yaml` has the routes).
components:
  schemas:
    OrderPlaced:
      type: object
      required: [data]
      properties:
        data:
          type: object
          required: [order_number]
          properties: {order_number: {type: integer}}
    OrderShown:
      type: object
      required: [data]
      properties:
        data:
          type: object
          required: [number, name, quantity]
          properties:
            number: {type: integer}
            name: {type: string}
            quantity: {type: integer}
            lines: {$ref: "#/components/schemas/TradedLines"}
    CopyDropped:
      type: object
      required: [data, dropped]
      properties: {data: {type: string}, dropped: {type: boolean}}
